import { Settings, Trash2 } from "lucide-react";
import { useLocation } from "wouter";
import { DialogButton } from "../access/DialogButton";
import { path, request, useApi, type Queue, type QueuePartition } from "../api";
import { IncompleteNotice } from "../cluster/IncompleteNotice";
import { ResourceProblems } from "../problems/ProblemNotices";
import { TopicLink } from "../topics/links";
import {
  Card,
  ConfirmDialog,
  formatDuration,
  formatInt,
  LinkButton,
  Loaded,
  Notice,
  PageHeader,
  plural,
  Properties,
  Stat,
  Stats,
  Table,
  toast,
  useParam,
  type Column,
} from "../ui";
import { backlogColumns, backlogStates } from "./backlog";
import { QueueDialog } from "./QueueDialog";

const columns: Column<QueuePartition>[] = [
  { header: "Partition", cell: (p) => p.partition, sort: (p) => p.partition },
  { header: "Next offset", cell: (p) => formatInt(p.next_offset), numeric: true },
  { header: "High watermark", cell: (p) => formatInt(p.high_watermark), numeric: true },
  ...backlogColumns,
];

function Actions({ queue }: { queue: Queue }) {
  const name = queue.queue;
  const [, navigate] = useLocation();
  async function remove() {
    await request(path`/v1/queues/${name}`, { method: "DELETE" });
    toast(`Deleted queue ${name}.`);
    navigate("/queues");
  }
  const deadLetters = queue.dead_letter_topic && (
    <LinkButton href={path`/topics/${queue.topic}/dead-letters?in=${queue.dead_letter_topic}`}>Dead letters</LinkButton>
  );
  if (queue.share_group) return <>{deadLetters}</>;
  return (
    <>
      {deadLetters}
      <DialogButton needs={["alter", "queue", name]} dialog={(close) => <QueueDialog queue={queue} onClose={close} />}>
        <Settings /> Edit settings
      </DialogButton>
      <DialogButton
        needs={["delete", "queue", name]}
        dialog={(close) => (
          <ConfirmDialog title="Delete queue" action="Delete" name={name} onSubmit={remove} onClose={close}>
            <p>
              This deletes the queue's progress, including its backlog of {plural(queue.backlog.total, "record")}. The
              topic keeps its records.
            </p>
          </ConfirmDialog>
        )}
      >
        <Trash2 /> Delete queue
      </DialogButton>
    </>
  );
}

export default function QueuePage() {
  const name = useParam("queue");
  const query = useApi<Queue>(path`/v1/queues/${name}`, { refresh: 2000 });
  return (
    <>
      <PageHeader
        title={name}
        crumbs={[{ label: "Queues", href: "/queues" }]}
        actions={query.data && <Actions queue={query.data} />}
      />
      <IncompleteNotice />
      <Loaded query={query}>
        {(queue) => (
          <>
            {queue.share_group && (
              <Notice>
                This queue belongs to the share group {queue.share_group}. Use Kafka's tools to change it.
              </Notice>
            )}
            <ResourceProblems kind="queue" name={name} />
            {queue.deleted_jobs && (
              <Notice tone="warning">
                Retention or a purge has deleted {plural(queue.deleted_jobs, "unfinished job")}.
              </Notice>
            )}
            {queue.discarded_jobs && (
              <Notice tone="warning">
                The queue has discarded {plural(queue.discarded_jobs, "dead job")} without a dead letter.
              </Notice>
            )}
            <Stats>
              {backlogStates.map(({ state, label, hint }) => (
                <Stat key={state} label={label} hint={hint} value={formatInt(queue.backlog[state])} />
              ))}
            </Stats>
            <Card title="Settings">
              <Properties
                items={[
                  ["Source", <TopicLink name={queue.topic} />],
                  ["Lease", formatDuration(queue.lease_ms)],
                  ["Maximum deliveries", queue.max_deliveries ?? "No limit"],
                  [
                    "Dead-letter topic",
                    queue.dead_letter_topic ? (
                      <TopicLink name={queue.dead_letter_topic} />
                    ) : (
                      "None; dead records are discarded"
                    ),
                  ],
                  ["Maximum pending records", formatInt(queue.max_pending)],
                  ["Due header", queue.due_header ?? "None"],
                  ["Maximum delay", queue.max_delay_ms ? formatDuration(queue.max_delay_ms) : "–"],
                ]}
              />
            </Card>
            <h2>Partitions</h2>
            <Table label="Partitions" rows={queue.partitions ?? []} columns={columns} rowKey={(p) => p.partition} />
          </>
        )}
      </Loaded>
    </>
  );
}
