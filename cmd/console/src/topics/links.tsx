import { Link } from "wouter";
import { path, type Derivation, type RecordPosition } from "../api";
import { sourcesOf } from "./sources";
import type { TransformKind } from "./types";

export function TopicLink({ name }: { name: string }) {
  return (
    <Link href={path`/topics/${name}`} title={name}>
      {name}
    </Link>
  );
}

export function SourceLinks({ derivation }: { derivation: Derivation }) {
  return sourcesOf(derivation).map((name, i) => (
    <span key={name}>
      {i > 0 && ", "}
      <TopicLink name={name} />
    </span>
  ));
}

/** The records page, with one record opened. */
export function recordHref(source: string, { topic = source, partition, offset }: RecordPosition): string {
  return path`/topics/${topic}/records?from=offset&partition=${partition}&offset=${offset}&record=${partition}:${offset}`;
}

export const stateHref = (derivation: string) => path`/derivations/${derivation}/state`;

/** The workbench page that edits a transform. topic is the transform's source. */
export function workbenchHref(kind: TransformKind, name: string, topic: string): string {
  return kind === "pipeline"
    ? path`/workbench?topic=${topic}`
    : path`/workbench?topic=${topic}&as=${kind}&name=${name}`;
}
