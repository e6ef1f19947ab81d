import { Trash2 } from "lucide-react";
import { Link, useLocation } from "wouter";
import { DialogButton } from "../access/DialogButton";
import { path, request, useApi, type ConnectorKind } from "../api";
import { ResourceProblems } from "../problems/ProblemNotices";
import { TopicLink } from "../topics/links";
import {
  Badge,
  Card,
  ConfirmDialog,
  Empty,
  formatTime,
  Loaded,
  Notice,
  PageHeader,
  Properties,
  toast,
  useParam,
} from "../ui";
import { ConnectorState, PauseButton } from "./ConnectorState";
import { LinkDetails } from "./LinkDetails";
import { PromoteButton } from "./Promote";
import { SinkDetails } from "./SinkDetails";
import { SourceDetails } from "./SourceDetails";
import { connectorLabels, connectorURL, faultOf, isStopped } from "./summary";
import type { Connector } from "./types";

const losses: Record<ConnectorKind, string> = {
  link: "Copying stops for good. Promote or delete the link's topics first.",
  sink: "This deletes the sink's progress, and its remaining records are not delivered. The topic keeps its records.",
  source: "Senders get status 404 from then on. The topic keeps its records.",
};
const tableLoss = "The table keeps its rows and the position. A new sink for the same table continues there.";

function Actions({ connector }: { connector: Connector }) {
  const { kind, name } = connector;
  const [, navigate] = useLocation();
  async function remove() {
    await request(connectorURL(connector), { method: "DELETE" });
    toast(`Deleted ${kind} ${name}.`);
    navigate("/connectors");
  }
  return (
    <>
      {connector.kind === "link" && <PromoteButton link={connector} />}
      <PauseButton connector={connector} />
      <DialogButton
        needs={["delete", kind, name]}
        dialog={(close) => (
          <ConfirmDialog title={`Delete ${kind}`} action="Delete" name={name} onSubmit={remove} onClose={close}>
            <p>
              {connector.kind === "sink" && (connector.spec?.iceberg || connector.spec?.postgres)
                ? tableLoss
                : losses[kind]}
            </p>
          </ConfirmDialog>
        )}
      >
        <Trash2 /> Delete {kind}
      </DialogButton>
    </>
  );
}

/** The dotted paths and values of a spec, as in a manifest. */
function settings(value: unknown, at = ""): [string, string][] {
  if (Array.isArray(value)) return [[at, value.join(", ")]];
  if (typeof value !== "object" || value === null) return [[at, String(value)]];
  const members = Object.entries(value).flatMap(([name, member]) => settings(member, at ? `${at}.${name}` : name));
  return members.length > 0 ? members : [[at, "Enabled"]];
}

function TopicLinks({ names }: { names: string[] }) {
  return (
    <span className="row">
      {names.map((name) => (
        <TopicLink key={name} name={name} />
      ))}
    </span>
  );
}

function Details({ connector }: { connector: Connector }) {
  const { reads, writes, last_error, unreachable_brokers: unreachable, spec } = connector;
  const facts: Parameters<typeof Properties>[0]["items"] = [];
  if (reads) facts.push(["Reads", <TopicLinks names={reads} />]);
  if (writes) facts.push(["Writes", <TopicLinks names={writes} />]);
  if (connector.kind === "sink" && connector.spec?.dead_letter_topic) {
    const href = path`/topics/${connector.spec.dead_letter_topic}/dead-letters`;
    facts.push(["Dead letters", <Link href={href}>Inspect and replay</Link>]);
  }
  if (connector.creator) facts.push(["Runs as", connector.creator]);
  facts.push(["Version", `${connector.version}, changed ${formatTime(connector.updated_at)}`]);
  if (last_error && !faultOf(connector))
    facts.push(["Past error", `${formatTime(connector.last_error_at)}: ${last_error}`]);
  return (
    <>
      <ResourceProblems
        kind={connector.kind}
        name={connector.name}
        omit={isStopped(connector) ? ["resume", "take_over"] : []}
      />
      {unreachable && (
        <Notice tone="warning">The figures omit the brokers that did not respond: {unreachable.join(", ")}.</Notice>
      )}
      {connector.kind === "link" && connector.status && <LinkDetails status={connector.status} />}
      {connector.kind === "sink" && connector.status && (
        <SinkDetails topic={connector.spec?.topic} status={connector.status} />
      )}
      {connector.kind === "source" && connector.status && (
        <SourceDetails publicURL={connector.spec?.public_url} status={connector.status} />
      )}
      <Card title="Details">
        <Properties items={facts} />
      </Card>
      <Card title="Settings">
        {spec ? (
          <Properties items={settings(spec)} />
        ) : (
          <p className="muted">The settings need the permission describe_configs.</p>
        )}
      </Card>
    </>
  );
}

function Page({ kind, name }: { kind: ConnectorKind; name: string }) {
  const query = useApi<Connector>(connectorURL({ kind, name }), { refresh: 2000 });
  const connector = query.data;
  return (
    <>
      <PageHeader
        title={name}
        crumbs={[{ label: "Connectors", href: "/connectors" }]}
        badges={
          <>
            <Badge>{connectorLabels[kind]}</Badge>
            {connector && <ConnectorState connector={connector} />}
          </>
        }
        actions={connector && <Actions connector={connector} />}
      />
      <Loaded query={query}>{(data) => <Details connector={data} />}</Loaded>
    </>
  );
}

export default function ConnectorPage() {
  const [kind, name] = [useParam("kind"), useParam("name")];
  if (!Object.hasOwn(connectorLabels, kind))
    return <Empty title="Not found">A connector is a link, a sink or a source.</Empty>;
  return <Page kind={kind as ConnectorKind} name={name} />;
}
