import { useState } from "react";
import { Link, useLocation } from "wouter";
import { path, useApi, type Derivation, type DerivationState } from "../api";
import { SourceLinks, TopicLink, workbenchHref } from "../topics/links";
import { NameInput } from "../topics/TopicInput";
import {
  Button,
  Checkbox,
  formatBytes,
  formatInt,
  LinkButton,
  Loaded,
  PageHeader,
  Table,
  useParam,
  useSearchParam,
} from "../ui";
import { Entries } from "./Entries";
import { Progress } from "./Progress";
import { following, pageHref, stateURL, type Selection } from "./query";

function useSelection(): Selection {
  const [stage] = useSearchParam("stage");
  const [key] = useSearchParam("key");
  const [exact] = useSearchParam("exact");
  const [partition] = useSearchParam("partition");
  const [after] = useSearchParam("after");
  return { stage, key, exact, partition, after };
}

interface FormProps {
  initial: Selection;
  stageIDs: string[];
  onSubmit: (selection: Selection) => void;
}

function SelectionForm({ initial, stageIDs, onSubmit }: FormProps) {
  const [selection, setSelection] = useState(initial);
  const set = (change: Partial<Selection>) => setSelection({ ...selection, ...change });
  return (
    <form
      className="row"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        onSubmit({ ...selection, after: "" });
      }}
    >
      <input
        className="mono"
        aria-label="Key"
        placeholder={selection.exact ? "Key" : "Key prefix"}
        spellCheck={false}
        value={selection.key}
        onChange={(e) => set({ key: e.target.value })}
      />
      <Checkbox
        label="Exact key"
        checked={selection.exact !== ""}
        onChange={(e) => set({ exact: e.target.checked ? "1" : "" })}
      />
      <input
        type="number"
        min={0}
        aria-label="Partition"
        placeholder="All partitions"
        value={selection.partition}
        onChange={(e) => set({ partition: e.target.value })}
      />
      <NameInput
        aria-label="Stage id"
        placeholder="Stage id"
        names={stageIDs}
        value={selection.stage}
        onChange={(stage) => set({ stage })}
      />
      <Button type="submit">Show</Button>
    </form>
  );
}

function Browser({ derivation: { name, stages } }: { derivation: Derivation }) {
  const [, navigate] = useLocation();
  const selection = useSelection();
  const stageIDs = stages?.flatMap((stage) => stage.id ?? []) ?? [];
  // The broker chooses the stage only if a single one keeps state.
  const stage = selection.stage || (stageIDs.length > 1 && stageIDs[0]) || "";
  const url = stateURL(name, { ...selection, stage });
  const query = useApi<DerivationState>(url, { refresh: false });
  function show(next: Selection) {
    if (pageHref(name, next) === pageHref(name, selection)) void query.refetch();
    else navigate(pageHref(name, next));
  }
  return (
    <>
      <SelectionForm key={url} initial={selection} stageIDs={stageIDs} onSubmit={show} />
      <Loaded query={query}>
        {(state) => (
          <>
            <h2>Entries of stage {state.stage}</h2>
            <Entries state={state} />
            <h2>Checkpoints</h2>
            <Table
              label="Checkpoints"
              rows={state.partitions}
              rowKey={(p) => p.partition}
              columns={[
                { header: "Partition", cell: (p) => p.partition, width: "100px" },
                {
                  header: "Entries shown",
                  cell: (p) => (
                    <div className="row">
                      {formatInt(p.entries.length)}
                      {p.more && (
                        <Link href={pageHref(name, following(selection, p))}>
                          Next entries of partition {p.partition}
                        </Link>
                      )}
                    </div>
                  ),
                },
                { header: "Next source offset", cell: (p) => formatInt(p.next_offset), numeric: true, width: "190px" },
                { header: "Size of all state", cell: (p) => formatBytes(p.size_bytes), numeric: true, width: "170px" },
              ]}
            />
          </>
        )}
      </Loaded>
    </>
  );
}

export default function StatePage() {
  const name = useParam("derivation");
  const query = useApi<Derivation>(path`/v1/derivations/${name}`);
  const { data } = query;
  return (
    <>
      <PageHeader
        title={`State of ${name}`}
        crumbs={[{ label: "Derivations", href: "/derivations" }]}
        description={
          data && (
            <>
              The state of the derivation from <SourceLinks derivation={data} /> to <TopicLink name={data.output} />, as
              of its last checkpoints.
            </>
          )
        }
        actions={data && <LinkButton href={workbenchHref("derivation", name, data.topic)}>Edit stages</LinkButton>}
      />
      <Loaded query={query}>
        {(derivation) => (
          <>
            <Browser derivation={derivation} />
            <Progress derivation={derivation} />
          </>
        )}
      </Loaded>
    </>
  );
}
