// What links, sinks and sources have in common.
import { path, type ConnectorKind, type Int, type SinkSpec } from "../api";
import { settings } from "./settings.gen";
import type { Connector } from "./types";

export const connectorLabels: Record<ConnectorKind, string> = { link: "Link", sink: "Sink", source: "Source" };

type Named = Pick<Connector, "kind" | "name">;

export const connectorHref = ({ kind, name }: Named) => path`/connectors/${kind}/${name}`;
export const connectorURL = ({ kind, name }: Named) => path`/v1/${kind}s/${name}`;

export const isStopped = ({ state }: Connector) => state === "paused" || state === "halted";

/** Why a connector does not work, unless a user has paused it. */
export function faultOf({ state, last_error }: Connector): string | undefined {
  return state === "failing" || state === "halted" ? (last_error ?? `The connector is ${state}.`) : undefined;
}

export interface Summary {
  /** The other system; empty if the user may not see the settings. */
  remote: string;
  /** The topics and views that the connector exchanges records with. */
  topics: string[];
  lag?: Int;
  /** Records that have passed the connector. */
  records?: Int;
}

function destinationOf(spec: SinkSpec): string {
  const valueAt = (path: string) =>
    path.split(".").reduce<unknown>((group, key) => (group as Record<string, unknown> | undefined)?.[key], spec);
  const variant = settings.sink.find(({ type, path }) => type === "variant" && valueAt(path));
  const textAt = (path: string) => [valueAt(path)].flat().join(", ");
  return variant?.summary?.replace(/\{(.+?)\}/g, (_, path: string) => textAt(`${variant.path}.${path}`)) ?? "";
}

export function summarize(connector: Connector): Summary {
  switch (connector.kind) {
    case "link": {
      const { spec, status } = connector;
      const topics = status?.topics ?? [];
      return { remote: spec?.from.brokers.join(", ") ?? "", topics: topics.map((t) => t.name), lag: status?.lag };
    }
    case "sink": {
      const { spec, status, reads = [] } = connector;
      const remote = spec ? destinationOf(spec) : "";
      return { remote, topics: reads, lag: status?.lag, records: status?.delivered };
    }
    case "source": {
      const { spec, status, writes = [] } = connector;
      return { remote: spec ? `${spec.scheme} webhooks` : "", topics: writes, records: status?.stored };
    }
  }
}
