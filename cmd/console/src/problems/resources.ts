// The names and addresses of the resources that have problems.
import { path, type ProblemKind, type ResourceProblem } from "../api";
import { connectorHref } from "../connectors/summary";
import { workbenchHref } from "../topics/links";

type Resource = Pick<ResourceProblem, "kind" | "name">;

/** A kind or a condition as a label, such as "Tier store". */
export const labelOf = (word: ProblemKind | ResourceProblem["condition"]) =>
  word.charAt(0).toUpperCase() + word.slice(1).replaceAll("_", " ");

/** The API's address of a transform or connector. */
export const resourceURL = ({ kind, name }: Resource) =>
  kind === "pipeline" ? path`/v1/topics/${name}/pipeline` : path`/v1/${kind}s/${name}`;

/** The page of the resource. */
export function problemHref({ kind, name, topic }: ResourceProblem): string {
  switch (kind) {
    case "link":
    case "sink":
    case "source":
      return connectorHref({ kind, name });
    case "pipeline":
      return workbenchHref(kind, name, name);
    case "view":
    case "derivation":
      return topic ? workbenchHref(kind, name, topic) : kind === "view" ? "/topics" : "/derivations";
    case "topic":
    case "queue":
      return path`/${kind}s/${name}`;
    default:
      return topic ? path`/topics/${topic}` : "/brokers";
  }
}
