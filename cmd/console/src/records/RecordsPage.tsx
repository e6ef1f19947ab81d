import { Send } from "lucide-react";
import { useState } from "react";
import { path, useApi, type Topic } from "../api";
import { Badge, Button, TopicHeader, useParam } from "../ui";
import { ProduceDialog } from "./ProduceDialog";
import { RecordBrowser } from "./RecordBrowser";

export default function RecordsPage() {
  const name = useParam("topic");
  const topic = useApi<Topic>(path`/v1/topics/${name}`).data; // the list reports errors
  const [producing, setProducing] = useState(false);
  const partitions = topic?.partitions ?? 0;
  return (
    <>
      <TopicHeader
        topic={name}
        badges={topic?.view_of && <Badge tone="accent">View of {topic.view_of}</Badge>}
        actions={
          topic &&
          !topic.view_of &&
          !topic.link && (
            <Button variant="primary" onClick={() => setProducing(true)}>
              <Send /> Produce record
            </Button>
          )
        }
      />
      <RecordBrowser source={{ topic: name }} partitions={partitions} />
      {producing && topic && <ProduceDialog topic={topic} onClose={() => setProducing(false)} />}
    </>
  );
}
