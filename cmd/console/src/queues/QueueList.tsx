import { Plus } from "lucide-react";
import { Link } from "wouter";
import { DialogButton } from "../access/DialogButton";
import { path, useApi, type Queue } from "../api";
import { IncompleteNotice } from "../cluster/IncompleteNotice";
import { TopicLink } from "../topics/links";
import { Empty, Loaded, PageHeader, Table, type Column } from "../ui";
import { backlogColumns } from "./backlog";
import { QueueDialog } from "./QueueDialog";

const columns: Column<Queue>[] = [
  { header: "Name", cell: (q) => <Link href={path`/queues/${q.queue}`}>{q.queue}</Link>, sort: (q) => q.queue },
  { header: "Source", cell: (q) => <TopicLink name={q.topic} />, sort: (q) => q.topic },
  { header: "Dead-letter topic", cell: (q) => (q.dead_letter_topic ? <TopicLink name={q.dead_letter_topic} /> : "–") },
  ...backlogColumns,
];

export default function QueueList() {
  const query = useApi<{ queues: Queue[] }>("/v1/queues");
  return (
    <>
      <PageHeader
        title="Queues"
        description="A work queue leases each record of a topic to one worker."
        actions={
          <DialogButton variant="primary" dialog={(close) => <QueueDialog onClose={close} />}>
            <Plus /> Create queue
          </DialogButton>
        }
      />
      <IncompleteNotice />
      <Loaded query={query}>
        {({ queues }) => (
          <Table
            label="Queues"
            rows={queues}
            columns={columns}
            rowKey={(q) => q.queue}
            filter={(q) => `${q.queue} ${q.topic}`}
            empty={<Empty title="No queues">Only queues that you may describe are listed.</Empty>}
          />
        )}
      </Loaded>
    </>
  );
}
