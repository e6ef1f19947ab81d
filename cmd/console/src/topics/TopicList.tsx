import { Plus } from "lucide-react";
import { DialogButton } from "../access/DialogButton";
import { useApi, useIdentity, type Topic } from "../api";
import { IncompleteNotice } from "../cluster/IncompleteNotice";
import {
  Badge,
  Checkbox,
  Empty,
  ErrorNotice,
  formatBytes,
  formatInt,
  LinkButton,
  Loaded,
  PageHeader,
  Table,
  useSearchParam,
  type Column,
} from "../ui";
import { CreateTopic } from "./CreateTopic";
import { isInternal, useBrokerTopics } from "./internal";
import { TopicLink } from "./links";
import { readable } from "./settings";
import { isTiered } from "./Tier";
import { ViewList } from "./ViewList";
import "./topics.css";

function retention({ effective_config: config }: Topic): string {
  const age = readable("retention.ms", config["retention.ms"]) ?? "";
  if (config["cleanup.policy"] === "delete") return age;
  return config["cleanup.policy"] === "compact" ? "Compacted" : `Compacted, ${age}`;
}

const columns: Column<Topic>[] = [
  { header: "Name", cell: (t) => <TopicLink name={t.name} />, sort: (t) => t.name },
  {
    header: "Attributes",
    width: "200px",
    sort: (t) => (t.failing_partitions ?? 0) * 2 + (t.pipeline_version ? 1 : 0),
    cell: (t) => (
      <span className="topic-badges">
        {t.failing_partitions && <Badge tone="danger">{t.failing_partitions} failing</Badge>}
        {t.pipeline_version && <Badge tone="accent">Pipeline</Badge>}
        {t.effective_config["value.schema.subject"] && <Badge>Schema</Badge>}
        {t.tier_failing_partitions ? (
          <Badge tone="danger">Tier store failing</Badge>
        ) : (
          isTiered(t) && <Badge title={`${formatBytes(t.remote_bytes ?? 0)} in the tier store`}>Tiered</Badge>
        )}
        {isInternal(t.name) && <Badge>Internal</Badge>}
      </span>
    ),
  },
  { header: "Retention", cell: retention, width: "140px" },
  {
    header: "Partitions",
    cell: (t) => formatInt(t.partitions),
    sort: (t) => t.partitions,
    numeric: true,
    width: "105px",
  },
  { header: "Replicas", cell: (t) => t.replication, sort: (t) => t.replication, numeric: true, width: "100px" },
  { header: "Records", cell: (t) => formatInt(t.records), sort: (t) => t.records, numeric: true, width: "150px" },
  { header: "Size", cell: (t) => formatBytes(t.size_bytes), sort: (t) => t.size_bytes, numeric: true, width: "110px" },
];

const nameOf = (topic: Topic) => topic.name;

export default function TopicList() {
  const query = useApi<{ topics: Topic[] }>("/v1/topics");
  const [internal, setInternal] = useSearchParam("internal");
  const brokerTopics = useBrokerTopics(internal !== "");
  const restricted = useIdentity().data?.mode === "on";
  return (
    <>
      <PageHeader
        title="Topics"
        description="Record counts are upper bounds: they include the offsets of filtered and compacted records."
        actions={
          <DialogButton variant="primary" dialog={(close) => <CreateTopic onClose={close} />}>
            <Plus /> Create topic
          </DialogButton>
        }
      />
      {internal && <ErrorNotice error={brokerTopics.error} />}
      <IncompleteNotice />
      <Loaded query={query}>
        {({ topics }) => (
          <Table
            label="Topics"
            rows={internal ? [...(brokerTopics.data ?? []), ...topics] : topics.filter((t) => !isInternal(t.name))}
            columns={columns}
            rowKey={nameOf}
            filter={nameOf}
            toolbar={
              <Checkbox
                label="Show internal topics"
                checked={internal !== ""}
                onChange={(e) => setInternal(e.target.checked ? "1" : "")}
              />
            }
            empty={
              <Empty
                title="No topics"
                action={!restricted && <LinkButton href="/welcome">Start with sample data</LinkButton>}
              >
                {restricted ? "Only topics that you may describe are listed." : "Create a topic to store records."}
              </Empty>
            }
          />
        )}
      </Loaded>
      {query.data && <ViewList />}
    </>
  );
}
