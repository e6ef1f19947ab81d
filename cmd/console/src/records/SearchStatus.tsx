import { Notice, plural } from "../ui";
import type { Progress } from "./reader";

/** How far the broker has searched, and the records that it could not evaluate. */
export function SearchStatus({ progress, live }: { progress: Progress; live: boolean }) {
  const { positions, unevaluated, firstUnevaluated, state } = progress;
  const done = positions.reduce((sum, { first, next }) => sum + next - first, 0n);
  const left = positions.reduce((sum, { next, end }) => sum + (end > next ? end - next : 0n), 0n);
  const percent = state === "end" ? 100 : Number((100n * done) / (done + left || 1n));
  const blocked = positions.filter((position) => position.blocked).map(({ partition }) => partition);
  return (
    <>
      {!live && (
        <div className="row records-search">
          <progress aria-label="Search progress" max={100} value={percent} />
          <span className="muted small grow">
            {percent}% searched. Next offsets:{" "}
            {positions.map(({ partition, next }) => `${partition}:${next}`).join(",")}
          </span>
        </div>
      )}
      {!live && blocked.length > 0 && (
        <Notice tone="warning">
          The search is incomplete. An open transaction hides the later records of partition {blocked.join(", ")}.
        </Notice>
      )}
      {unevaluated > 0 && (
        <Notice tone="warning">
          The condition could not be evaluated for {plural(unevaluated, "record")}, such as {firstUnevaluated}
        </Notice>
      )}
    </>
  );
}
