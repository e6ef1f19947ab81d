// Shows what became of the input records of a pipeline, view or derivation.
import { useState } from "react";
import type { Account, JoinCounts, RecordOutcome, StageLookups } from "../api";
import { Dialog, formatInt, formatTime, LongText, Notice, plural, Table } from "../ui";
import "./account.css";

const outcomes = [
  ["stored", "stored"],
  ["filtered", "filtered"],
  ["absorbed", "absorbed"],
  ["rejected", "rejected"],
  ["failed", "failed"],
  ["dead_lettered", "dead-lettered"],
  ["missed", "missed"],
] as const;

const rowsOf = (account: Account) => outcomes.map(([key, label]) => ({ label, ...account[key] }));

const reasonOf = ({ last_stage, last_reason }: RecordOutcome) => [last_stage, last_reason].filter(Boolean).join(": ");

const joinText = ({ matched, unmatched, late }: JoinCounts) =>
  `Join: ${formatInt(matched)} matched, ${formatInt(unmatched)} unmatched, ${formatInt(late)} late`;

const lookupText = ({ stage, module, found, missed }: StageLookups) =>
  `Lookups of stage ${stage} (${module}): ${formatInt(found)} found, ${formatInt(missed)} missed`;

function lastReason(account: Account): string | undefined {
  const time = (outcome: RecordOutcome) => Date.parse(outcome.last_at ?? "") || 0;
  const [last] = [...rowsOf(account), account.discarded].filter(reasonOf).sort((a, b) => time(b) - time(a));
  return last && reasonOf(last);
}

function Details({ account }: { account: Account }) {
  const { records, discarded, partial } = account;
  return (
    <>
      {partial && <Notice tone="warning">The counts are incomplete: a broker or partition did not respond.</Notice>}
      <Table
        label="Outcomes"
        rows={[...rowsOf(account), { label: "total", records }]}
        rowKey={(row) => row.label}
        columns={[
          { header: "Outcome", cell: (row) => row.label, width: "130px" },
          { header: "Records", cell: (row) => formatInt(row.records), numeric: true, width: "130px" },
          { header: "Last", cell: (row: RecordOutcome) => row.last_at && formatTime(row.last_at), width: "190px" },
          { header: "Last reason", cell: (row) => <span className="account-reason">{reasonOf(row)}</span> },
        ]}
      />
      {account.join && <p>{joinText(account.join)}</p>}
      {account.lookups?.stages.map((counts) => (
        <p key={counts.stage}>{lookupText(counts)}</p>
      ))}
      {account.lookups?.problem && <Notice tone="warning">{account.lookups.problem}</Notice>}
      {account.late !== undefined && <p>Aggregate: {formatInt(account.late)} late</p>}
      {discarded.records > 0 && (
        <Notice tone={account.problem ? "danger" : "neutral"}>
          Discarded {plural(discarded.records, "record")}, the last at {formatTime(discarded.last_at)}:{" "}
          {reasonOf(discarded)}
        </Notice>
      )}
    </>
  );
}

/** The counts and the last reason. The counts open a dialog with the reason of each outcome. */
export function AccountSummary({ name, account }: { name: string; account: Account | undefined }) {
  const [open, setOpen] = useState(false);
  if (!account) return <span className="muted">–</span>;
  const counted = rowsOf(account).filter((row) => row.records > 0);
  const counts = counted.map((row) => `${formatInt(row.records)} ${row.label}`).join(", ") || "No records";
  const text = account.partial ? `${counts} (incomplete)` : counts;
  const reason = lastReason(account);
  return (
    <div className="account-summary">
      <button
        type="button"
        className="account-counts truncate"
        title={text}
        aria-haspopup="dialog"
        onClick={() => setOpen(true)}
      >
        {text}
      </button>
      {account.join && <div className="small muted">{joinText(account.join)}</div>}
      {account.lookups?.stages
        .filter((counts) => counts.missed > 0)
        .map((counts) => (
          <div key={counts.stage} className="small muted">
            {lookupText(counts)}
          </div>
        ))}
      {reason && (
        <div className={`small ${account.problem ? "text-danger" : "muted"}`}>
          <LongText limit={120}>{reason}</LongText>
        </div>
      )}
      {open && (
        <Dialog wide title={`Records of ${name}`} onClose={() => setOpen(false)}>
          <Details account={account} />
        </Dialog>
      )}
    </div>
  );
}
