import type { UseQueryResult } from "@tanstack/react-query";
import { Link } from "wouter";
import { errorMessage, useIdentity } from "../api";
import { workbenchHref } from "../topics/links";
import { Notice } from "../ui";
import type { Usage, Use } from "./usage";
import "./modules.css";

const labelOf = ({ kind, name, candidate }: Use) => `${kind} ${name}${candidate ? " (candidate)" : ""}`;

/** Links to the transforms that use a module, or one version of it. */
export function UsedBy({ usage, module, version }: { usage: Usage | undefined; module: string; version?: number }) {
  const restricted = useIdentity().data?.mode === "on"; // lists then omit what the user may not describe
  if (!usage) return <span className="muted">–</span>;
  const uses = usage.uses.filter((use) => use.module === module && (version === undefined || use.version === version));
  if (uses.length === 0) {
    return <span className="muted">{restricted || usage.gaps.length > 0 ? "None visible" : "Unused"}</span>;
  }
  return (
    <ul className="modules-uses">
      {[...new Map(uses.map((use) => [labelOf(use), use]))].map(([label, use]) => (
        <li key={label}>
          <Link href={workbenchHref(use.kind, use.name, use.topic)}>{label}</Link>
        </li>
      ))}
    </ul>
  );
}

/** Says why the uses may be incomplete. */
export function UsageNotice({ query: { data, error } }: { query: UseQueryResult<Usage> }) {
  const gaps = error ? [errorMessage(error)] : (data?.gaps ?? []);
  if (gaps.length === 0) return null;
  return <Notice tone="warning">The column “Used by” may be incomplete. {gaps.join(" ")}</Notice>;
}
