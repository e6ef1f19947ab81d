import { History, Trash2 } from "lucide-react";
import { useLocation } from "wouter";
import { DialogButton } from "../access/DialogButton";
import { path, request, useApi, type Group, type GroupMember, type GroupPartition } from "../api";
import { IncompleteNotice } from "../cluster/IncompleteNotice";
import { TopicLink } from "../topics/links";
import {
  ConfirmDialog,
  Empty,
  formatInt,
  formatTime,
  Loaded,
  PageHeader,
  Stat,
  Stats,
  Table,
  toast,
  useParam,
  type Column,
} from "../ui";
import { GroupState } from "./GroupState";
import { ResetDialog } from "./ResetDialog";

const partitionColumns: Column<GroupPartition>[] = [
  { header: "Topic", cell: (p) => <TopicLink name={p.topic} />, sort: (p) => p.topic },
  { header: "Partition", cell: (p) => p.partition, sort: (p) => p.partition, width: "100px" },
  { header: "Member", cell: (p) => p.member ?? <span className="muted">Unassigned</span>, sort: (p) => p.member ?? "" },
  { header: "Committed offset", cell: (p) => (p.offset < 0 ? "None" : formatInt(p.offset)), numeric: true },
  { header: "High watermark", cell: (p) => formatInt(p.high_watermark), numeric: true },
  { header: "Lag", cell: (p) => formatInt(p.lag), sort: (p) => p.lag, numeric: true },
];

const memberColumns: Column<GroupMember>[] = [
  { header: "Member", cell: (m) => m.member, sort: (m) => m.member },
  { header: "Topics", cell: (m) => m.topics.join(", ") },
  { header: "Rack", cell: (m) => m.rack ?? "–", width: "160px" },
  {
    header: "Partitions",
    cell: (m) => formatInt(m.partitions),
    sort: (m) => m.partitions,
    numeric: true,
    width: "120px",
  },
];

function Actions({ group }: { group: Group }) {
  const name = group.group;
  const [, navigate] = useLocation();
  async function remove() {
    await request(path`/v1/groups/${name}`, { method: "DELETE" });
    toast(`Deleted group ${name}.`);
    navigate("/groups");
  }
  return (
    <>
      <DialogButton
        needs={["read", "group", name]}
        disabled={!group.partitions?.length}
        dialog={(close) => <ResetDialog group={group} onClose={close} />}
      >
        <History /> Reset offsets
      </DialogButton>
      <DialogButton
        needs={["delete", "group", name]}
        dialog={(close) => (
          <ConfirmDialog title="Delete group" action="Delete" name={name} onSubmit={remove} onClose={close}>
            <p>This deletes the group's committed offsets. Stop its consumers first.</p>
          </ConfirmDialog>
        )}
      >
        <Trash2 /> Delete group
      </DialogButton>
    </>
  );
}

export default function GroupPage() {
  const name = useParam("group");
  const query = useApi<Group>(path`/v1/groups/${name}`, { refresh: 2000 });
  return (
    <>
      <PageHeader
        title={name}
        crumbs={[{ label: "Consumer groups", href: "/groups" }]}
        badges={query.data && <GroupState state={query.data.state} />}
        actions={query.data && <Actions group={query.data} />}
      />
      <IncompleteNotice />
      <Loaded query={query}>
        {(group) => (
          <>
            <Stats>
              <Stat label="Lag" value={formatInt(group.lag)} />
              <Stat label="Members" value={formatInt(group.member_count)} />
              <Stat label="Generation" value={formatInt(group.generation)} />
              <Stat label="Assignor" value={group.assignor || "–"} />
            </Stats>
            <h2>Partitions</h2>
            <Table
              label="Partitions"
              rows={group.partitions ?? []}
              columns={partitionColumns}
              rowKey={(p) => `${p.topic}/${p.partition}`}
              maxHeight="450px"
              empty={<Empty title="No partitions">Only topics that you may describe are listed.</Empty>}
            />
            <h2>Members</h2>
            <Table
              label="Members"
              rows={group.members ?? []}
              columns={memberColumns}
              rowKey={(m) => m.member}
              empty={
                <Empty title="No members">{group.empty_since && `Empty since ${formatTime(group.empty_since)}.`}</Empty>
              }
            />
          </>
        )}
      </Loaded>
    </>
  );
}
