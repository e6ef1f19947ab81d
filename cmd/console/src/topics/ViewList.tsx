import { Link } from "wouter";
import { path, useApi, type View } from "../api";
import { ErrorNotice, Table, type Column } from "../ui";
import { AccountSummary } from "./Account";
import { summarize } from "./summary";

const columns: Column<View>[] = [
  { header: "Name", cell: (v) => <Link href={path`/topics/${v.name}/records`}>{v.name}</Link>, sort: (v) => v.name },
  { header: "Source topic", cell: (v) => v.topic, sort: (v) => v.topic },
  { header: "Stages", cell: (v) => <span className="mono">{summarize(v).modules}</span> },
  { header: "Records", cell: (v) => <AccountSummary name={v.name} account={v.account} />, width: "35%" },
];

/** Lists views, because a user may be allowed to read a view but not its topic. */
export function ViewList() {
  const { data, error } = useApi<{ views: View[] }>("/v1/views");
  if (!data?.views.length) return <ErrorNotice error={error} />;
  return (
    <>
      <h2>Views</h2>
      <Table
        label="Views"
        rows={data.views}
        columns={columns}
        rowKey={(v) => v.name}
        filter={(v) => v.name}
        filterParam="view"
      />
    </>
  );
}
