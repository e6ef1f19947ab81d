import { Plus } from "lucide-react";
import { Link } from "wouter";
import { DialogButton } from "../access/DialogButton";
import { useApi } from "../api";
import { TopicLink } from "../topics/links";
import { Empty, formatInt, Loaded, PageHeader, plural, Table, type Column } from "../ui";
import { ConnectorState } from "./ConnectorState";
import { CreateDialog } from "./CreateDialog";
import { connectorHref, connectorLabels, summarize, type Summary } from "./summary";
import type { Connector } from "./types";

type Row = Connector & Summary;

function Topics({ names }: { names: string[] }) {
  return names.length === 1 && names[0] ? <TopicLink name={names[0]} /> : plural(names.length, "topic");
}

const columns: Column<Row>[] = [
  { header: "Name", cell: (c) => <Link href={connectorHref(c)}>{c.name}</Link>, sort: (c) => c.name },
  { header: "Kind", cell: (c) => connectorLabels[c.kind], sort: (c) => c.kind, width: "90px" },
  { header: "State", cell: (c) => <ConnectorState connector={c} />, sort: (c) => c.state, width: "110px" },
  { header: "Topics", cell: (c) => <Topics names={c.topics} /> },
  { header: "Other system", cell: (c) => <span title={c.remote}>{c.remote || "–"}</span> },
  { header: "Records", cell: (c) => formatInt(c.records), sort: (c) => c.records ?? -1, numeric: true, width: "120px" },
  { header: "Lag", cell: (c) => formatInt(c.lag), sort: (c) => c.lag ?? -1, numeric: true, width: "120px" },
];

export default function ConnectorList() {
  const query = useApi<{ connectors: Connector[] }>("/v1/connectors");
  return (
    <>
      <PageHeader
        title="Connectors"
        description="A link copies topics from another cluster, a sink delivers a topic, and a source receives webhooks."
        actions={(["link", "sink", "source"] as const).map((kind) => (
          <DialogButton key={kind} dialog={(close) => <CreateDialog kind={kind} onClose={close} />}>
            <Plus /> Create {kind}
          </DialogButton>
        ))}
      />
      <Loaded query={query}>
        {({ connectors }) => (
          <Table
            label="Connectors"
            rows={connectors.map((connector): Row => ({ ...connector, ...summarize(connector) }))}
            columns={columns}
            rowKey={(c) => c.id}
            filter={(c) => `${c.name} ${c.kind} ${c.state} ${c.topics.join(" ")}`}
            empty={<Empty title="No connectors">Only connectors that you may describe are listed.</Empty>}
          />
        )}
      </Loaded>
    </>
  );
}
