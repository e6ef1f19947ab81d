import { memo, useState } from "react";
import { Badge, formatInt, plural, type Tone } from "../ui";
import { bytesText, compare, escapeInvisible, linesOf, metadataLines, type Line } from "./difference";
import { verdictOf, type Outcome, type Verdict } from "./preview";
import type { Contents } from "./samples";

export const tones: Record<Verdict, Tone> = {
  kept: "neutral",
  changed: "success",
  routed: "accent",
  held: "accent",
  dropped: "warning",
  rejected: "danger",
  failed: "danger",
};

const maxOutputs = 5;

export const OutcomeCard = memo(function OutcomeCard({ outcome }: { outcome: Outcome }) {
  const { sample, own, routed, notes, fuel } = outcome;
  const verdict = verdictOf(outcome);
  const outputs = [
    ...own.map((record, i) => ({
      record,
      caption: own.length + routed.length > 1 ? `Output ${i + 1} of ${own.length}` : "",
    })),
    ...routed.map(({ record, topic }) => ({ record, caption: `To topic ${topic}` })),
  ];
  const { key, key_b64 } = sample.record;
  return (
    <article className="wb-outcome" aria-label={`Record ${sample.label}`}>
      <header>
        <Badge tone={tones[verdict]}>{verdict}</Badge>
        <span className="mono muted" title="Partition and offset">
          {sample.label}
        </span>
        <span className="mono grow truncate" title="Key">
          {(key ?? key_b64) !== undefined && escapeInvisible(bytesText(key, key_b64).slice(0, 200))}
        </span>
        {sample.record.decoded !== undefined && (
          <Badge title="The value is shown as JSON, decoded with its schema">decoded</Badge>
        )}
        {fuel > 0 && <span className="muted small">{formatInt(fuel)} fuel</span>}
      </header>
      {notes.slice(0, maxOutputs).map(({ stage, message }, i) => (
        <p key={i} className="wb-note text-danger">
          Stage {stage}: {message}
        </p>
      ))}
      {verdict === "held" && (
        <p className="wb-note muted">
          The record is in a stage's state. Its result can follow later, as when a window closes.
        </p>
      )}
      {outputs.length === 0 && <Comparison before={sample.record} />}
      {outputs.slice(0, maxOutputs).map(({ record, caption }, i) => (
        <Comparison key={i} before={sample.record} after={record} caption={caption} />
      ))}
      {outputs.length > maxOutputs && (
        <p className="wb-note muted">{plural(outputs.length - maxOutputs, "more output")} not shown</p>
      )}
    </article>
  );
});

/** Shows a record beside one of its outputs. Without an output, the right side is empty. */
function Comparison({ before, after, caption }: { before: Contents; after?: Contents; caption?: string }) {
  const [whole, setWhole] = useState(false);
  const metadata =
    whole || (after !== undefined && metadataLines(before).join("\n") !== metadataLines(after).join("\n"));
  const rows = compare(linesOf(before, metadata), linesOf(after ?? before, metadata), whole);
  return (
    <div className="wb-diff">
      {caption && <div className="wb-caption">{caption}</div>}
      {rows.map((row, i) => {
        if (!("omitted" in row)) {
          return (
            <div key={i} className="wb-row">
              <Cell line={row.before} as="del" />
              <Cell line={after && row.after} as="ins" />
            </div>
          );
        }
        if (!row.unchanged)
          return (
            <div key={i} className="wb-gap">
              {plural(row.omitted, "more line")} not shown
            </div>
          );
        return (
          <button key={i} type="button" className="wb-gap" onClick={() => setWhole(true)}>
            Show {plural(row.omitted, after ? "unchanged line" : "more line")}
          </button>
        );
      })}
    </div>
  );
}

function Cell({ line, as: Changed }: { line: Line | undefined; as: "del" | "ins" }) {
  if (!line) return <span className="wb-absent" />;
  if (!line.changed) return <span>{line.text}</span>;
  const { text, mark } = line;
  if (!mark) return <Changed>{text}</Changed>;
  return (
    <Changed>
      {text.slice(0, mark[0])}
      <mark>{text.slice(...mark)}</mark>
      {text.slice(mark[1])}
    </Changed>
  );
}
