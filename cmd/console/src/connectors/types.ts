import type { Link, Sink, Source } from "../api";

/** A setting of a spec, or a group of settings. The Go package core/api/settings explains the members. */
export interface Setting {
  /** The keys from the root of the spec, separated by dots. */
  path: string;
  type: "text" | "pem" | "number" | "boolean" | "list" | "map" | "group" | "optional" | "variant";
  label: string;
  hint: string;
  required?: boolean;
  more?: boolean;
  default?: string;
  options?: string[];
  ref?: "secret" | "input" | "output" | "subject" | "address" | "url" | "postgres";
  summary?: string;
  omits?: string[];
  fields?: Setting[];
}

export type LinkConnector = Link & { kind: "link" };
export type SinkConnector = Sink & { kind: "sink" };
export type SourceConnector = Source & { kind: "source" };
export type Connector = LinkConnector | SinkConnector | SourceConnector;
