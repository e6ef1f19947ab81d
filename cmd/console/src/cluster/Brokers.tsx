import { useState } from "react";
import { Link } from "wouter";
import { path, request, useAction, useApi, type Broker, type Cluster, type LaggingReplica, type Move } from "../api";
import { clusterKinds, useProblems } from "../problems/useProblems";
import {
  Badge,
  Button,
  ConfirmDialog,
  ErrorNotice,
  formatBytes,
  FormDialog,
  Loaded,
  Notice,
  PageHeader,
  plural,
  Table,
  toast,
  type Column,
} from "../ui";
import { BrokerTable } from "./BrokerTable";
import { ClusterSummary } from "./ClusterSummary";
import { MaintenanceButton } from "./MaintenanceButton";

function transferColumns<Row extends Move | LaggingReplica>(...middle: Column<Row>[]): Column<Row>[] {
  return [
    {
      header: "Topic",
      cell: (row) => <Link href={path`/topics/${row.topic}`}>{row.topic}</Link>,
      sort: (row) => row.topic,
    },
    { header: "Partition", cell: (row) => row.partition, numeric: true, width: "100px" },
    ...middle,
    { header: "Behind", cell: (row) => formatBytes(row.behind_bytes), sort: (row) => row.behind_bytes, numeric: true },
    { header: "Copy rate", cell: (row) => `${formatBytes(row.bytes_per_second)}/s`, numeric: true },
  ];
}

const laggingColumns = transferColumns<LaggingReplica>(
  { header: "Broker", cell: (replica) => replica.broker },
  { header: "State", cell: (replica) => <Badge tone="warning">{replica.state}</Badge> },
);

const moveColumns = transferColumns<Move>(
  { header: "From brokers", cell: (move) => move.from.join(", ") },
  { header: "To brokers", cell: (move) => move.to.join(", ") },
);

function Replicas({ cluster }: { cluster: Cluster }) {
  const lagging = cluster.brokers.flatMap((broker) => broker.lagging_replicas ?? []);
  const moves = cluster.moves ?? [];
  return (
    <>
      {lagging.length > 0 && (
        <>
          <div>
            <h2>Lagging replicas</h2>
            <p className="muted">Each broker reports only the first few.</p>
          </div>
          <Table
            label="Lagging replicas"
            rows={lagging}
            columns={laggingColumns}
            rowKey={(r) => `${r.topic}/${r.partition}/${r.broker}`}
          />
        </>
      )}
      {moves.length > 0 && (
        <>
          <h2>Unfinished moves</h2>
          <Table
            label="Moves"
            rows={moves}
            columns={moveColumns}
            rowKey={(move) => `${move.topic}/${move.partition}`}
          />
        </>
      )}
    </>
  );
}

/** What is unavailable while a broker in maintenance mode is stopped. */
function Dependents({ broker: { id, maintenance_status: status } }: { broker: Broker }) {
  const topics = status?.dependent_topics ?? [];
  if (!status?.metadata_depends && topics.length === 0) return null;
  return (
    <Notice tone="warning">
      {status?.metadata_depends
        ? `The metadata has no majority without broker ${id}, so stopping it now stops all writes.`
        : `Partitions of ${topics.join(", ")} are unavailable while broker ${id} is stopped.`}
    </Notice>
  );
}

function setDraining(broker: Broker, draining: boolean): Promise<void> {
  return request(path`/v1/brokers/${broker.id}`, { method: "PATCH", json: { draining } });
}

async function rebalance(): Promise<void> {
  const { moves } = await request<Pick<Cluster, "moves">>("/v1/cluster/rebalance", { method: "POST" });
  toast(moves?.length ? `Started ${plural(moves.length, "move")}.` : "No replica needs to move.");
}

export default function Brokers() {
  const query = useApi<Cluster>("/v1/cluster", { refresh: 2000 });
  const problems = useProblems(clusterKinds);
  const [draining, setDrainTarget] = useState<Broker>();
  const [rebalancing, setRebalancing] = useState(false);
  const undrain = useAction((broker: Broker) => setDraining(broker, false));
  const several = (query.data?.brokers.length ?? 0) > 1;
  const action = (broker: Broker) =>
    broker.draining ? (
      <Button small aria-label={`Undrain broker ${broker.id}`} onClick={() => undrain.mutate(broker)}>
        Undrain
      </Button>
    ) : (
      <>
        <MaintenanceButton id={broker.id} active={broker.maintenance} />{" "}
        <Button small aria-label={`Drain broker ${broker.id}`} onClick={() => setDrainTarget(broker)}>
          Drain
        </Button>
      </>
    );
  return (
    <>
      <PageHeader
        title="Brokers"
        description={query.data && `Cluster ${query.data.cluster_id}`}
        actions={several && <Button onClick={() => setRebalancing(true)}>Rebalance</Button>}
      />
      <ErrorNotice error={undrain.error} />
      <Loaded query={query}>
        {(cluster) => (
          <>
            <ClusterSummary cluster={cluster} outdated={query.isError} problems={problems} />
            <BrokerTable brokers={cluster.brokers} action={several ? action : undefined} />
            {cluster.brokers.map((broker) => (
              <Dependents key={broker.id} broker={broker} />
            ))}
            <Replicas cluster={cluster} />
          </>
        )}
      </Loaded>
      {draining && (
        <ConfirmDialog
          title={`Drain broker ${draining.id}`}
          name={draining.id}
          action="Drain"
          onSubmit={() => setDraining(draining, true)}
          onClose={() => setDrainTarget(undefined)}
        >
          <p>
            All replicas on this broker move to the other brokers. For a restart or a repair, use maintenance mode
            instead.
          </p>
        </ConfirmDialog>
      )}
      {rebalancing && (
        <FormDialog
          title="Rebalance the cluster"
          action="Rebalance"
          onSubmit={rebalance}
          onClose={() => setRebalancing(false)}
        >
          <p>Replicas move until they are spread evenly over the brokers. Topics stay available.</p>
        </FormDialog>
      )}
    </>
  );
}
