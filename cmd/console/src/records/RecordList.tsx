import { Pause, Play } from "lucide-react";
import { useEffect, useState, type ReactNode } from "react";
import { errorMessage } from "../api";
import { Badge, Button, Empty, ErrorNotice, ErrorState, Loading, Notice, Table, type Column } from "../ui";
import { formatCompact, formatInt, plural, useSearchParam } from "../ui";
import { initialProgress, Reader, type Progress, type Selection } from "./reader";
import type { Row } from "./row";
import { SearchStatus } from "./SearchStatus";

interface Props {
  /** Fixed for the lifetime of the component. */
  selection: Selection;
  label: string;
  columns: Column<Row>[];
  actions?: (rows: Row[]) => ReactNode;
}

function useReader(selection: Selection, paused: boolean) {
  const [progress, setProgress] = useState(initialProgress);
  const [reader] = useState(() => new Reader(selection, setProgress));
  const [runs, setRuns] = useState(0);
  const stopped = paused && progress.state !== "starting"; // a link to a paused list still shows one round
  useEffect(() => {
    if (stopped) return;
    const stop = new AbortController();
    void reader.run(stop.signal);
    return () => stop.abort();
  }, [reader, stopped, runs]);
  function extend() {
    reader.extend();
    setRuns(runs + 1);
  }
  return { progress, extend };
}

function StateBadge({ progress, live, paused }: { progress: Progress; live: boolean; paused: boolean }) {
  if (progress.state === "failed") return <Badge tone="danger">Stopped</Badge>;
  if (progress.state === "end" && progress.positions.some(({ blocked }) => blocked)) return <Badge>Incomplete</Badge>;
  if (progress.state === "end") return <Badge>End reached</Badge>;
  if (progress.state === "more") return <Badge>More available</Badge>;
  if (paused) return <Badge>Paused</Badge>;
  if (progress.error) return <Badge tone="warning">Reconnecting</Badge>;
  if (progress.samplingRate) return <Badge tone="warning">Sampling</Badge>;
  return live ? <Badge tone="success">Live</Badge> : <Badge tone="accent">Reading</Badge>;
}

function emptyText(selection: Selection, progress: Progress): string {
  const { topic, deadLetters, origin } = selection;
  const text = describeSearch(selection, progress);
  if (!deadLetters || origin) return text;
  return `Only ${topic} itself was searched. For dead letters that came from it, open the dead-letter topic. ${text}`;
}

function describeSearch({ start, filter, where, deadLetters }: Selection, { read }: Progress): string {
  if (start === "live" && (filter || where || (deadLetters && read > 0))) {
    return "A live tail searches only recent and new records. Start from the beginning to search all of them.";
  }
  if (start === "live") return "New records appear here as they are written.";
  if (read > 0) return `None of the ${plural(read, "record")} read matches.`;
  return start === "earliest" ? "There is nothing to read." : `Nothing was written at or after ${start}.`;
}

/** The table of a selection, with its progress. */
export function RecordList({ selection, label, columns, actions }: Props) {
  const [pausedParam, setPaused] = useSearchParam("paused");
  const [paused, live] = [pausedParam !== "", selection.start === "live"];
  const { progress, extend } = useReader(selection, paused);
  const { rows, state, error, read, matched, skipped, samplingRate } = progress;
  if (error && rows.length === 0 && state !== "reading") {
    return <ErrorState error={error} retry={state === "failed" ? extend : undefined} />;
  }
  if (state === "starting" && rows.length === 0) return <Loading />;
  const running = state === "reading" || state === "starting";
  const toolbar = (
    <>
      <StateBadge progress={progress} live={live} paused={paused} />
      <span className="muted grow">
        Showing {matched > rows.length && "the last "}
        {formatInt(rows.length)} of {plural(read, "record")} {selection.where ? "searched" : "read"},{" "}
        {live ? "newest" : "oldest"} first
      </span>
      {actions?.(rows)}
      {running ? (
        <Button small onClick={() => setPaused(paused ? "" : "1")}>
          {paused ? <Play /> : <Pause />} {paused ? "Resume" : "Pause"}
        </Button>
      ) : (
        <Button
          small
          onClick={() => {
            setPaused("");
            extend();
          }}
        >
          {state === "more" ? "Load more" : state === "end" ? "Check for more" : "Retry"}
        </Button>
      )}
    </>
  );
  return (
    <>
      {state === "failed" && <ErrorNotice error={error} />}
      {running && Boolean(error) && (
        <Notice tone="warning">{errorMessage(error)} Reading resumes automatically.</Notice>
      )}
      {skipped > 0n && (
        <Notice tone="warning">
          This list is a sample: {plural(skipped, "offset")} skipped
          {samplingRate && !paused ? `, at about ${formatCompact(samplingRate)} records per second` : ""}. The filter
          does not see skipped records. Start from an offset or time to read all of them.
        </Notice>
      )}
      {selection.filter && progress.undecoded > 0 && (
        <Notice tone="warning">
          {plural(progress.undecoded, "value")} with a schema id could not be decoded for the filter.
        </Notice>
      )}
      {selection.where && <SearchStatus progress={progress} live={live} />}
      {progress.deleted && <Notice tone="warning">Some of the requested records have been deleted.</Notice>}
      <Table
        label={label}
        rows={rows}
        columns={columns}
        rowKey={(row) => row.id}
        toolbar={toolbar}
        maxHeight="max(320px, calc(100vh - 330px))"
        empty={
          running && !live && !paused ? (
            <Loading label="Searching…" />
          ) : (
            <Empty title={`No ${selection.filter || selection.where ? "matching " : ""}${label.toLowerCase()}`}>
              {emptyText(selection, progress)}
            </Empty>
          )
        }
      />
    </>
  );
}
