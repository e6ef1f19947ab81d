import { useQuery } from "@tanstack/react-query";
import { lazy, Suspense, useMemo, useState } from "react";
import { Link } from "wouter";
import { errorMessage, path, queryClient, type Topic } from "../api";
import { stateHref } from "../topics/links";
import { TransformHealth } from "../topics/TransformHealth";
import { Badge, Button, CodeBlock, Empty, ErrorState, Field, Loading, Notice, toast, useSearchParam } from "../ui";
import { fetchPipeline, perform, urlOf, type Action } from "./action";
import { ActionDialog, actionOf, type Intent } from "./ActionDialog";
import { commandOf } from "./command";
import { InputFields, useNewInputs } from "./InputFields";
import {
  checkStages,
  forNewDestination,
  forPlace,
  withAssignedIDs,
  type Pipeline,
  type Place,
  type Stage,
} from "./model";
import { PreviewPane } from "./PreviewPane";
import { Rollout } from "./Rollout";
import { StageList } from "./StageList";
import { useDrafts, useDraftStore, type Draft } from "./useDraft";
import { usePreview } from "./usePreview";
import { useSamples } from "./useSamples";
import { Warnings } from "./Warnings";

const ManifestDialog = lazy(() => import("./ManifestDialog"));

/** The ways to deploy in each place. The last one is the main action. */
const places: Record<Place, { label: string; actions: [Intent["kind"], string][] }> = {
  write: {
    label: "Write pipeline",
    actions: [
      ["shadow", "Shadow"],
      ["canary", "Canary"],
      ["activate", "Activate"],
    ],
  },
  view: { label: "View", actions: [["view", "Save as view"]] },
  derivation: { label: "Derivation", actions: [["derive", "Save as derivation"]] },
};

const results = {
  activate: "The pipeline is active.",
  try: "The candidate is running.",
  promote: "The candidate was promoted.",
  rollback: "The pipeline was rolled back.",
  delete: "The pipeline was deleted.",
  view: "The view was saved.",
  derive: "The derivation was saved.",
};

const noStages: Stage[] = [];

/** Edits the topic's write pipeline or, if the address has a name, that view or derivation. */
export function Workbench({ topic }: { topic: Topic }) {
  const [as] = useSearchParam("as");
  const [name, setName] = useSearchParam("name");
  const [saved, setSaved] = useState<Saved>();
  const place: Place = as === "view" || as === "derivation" ? as : "write";
  const named = place !== "write" && name !== "";
  const url = named ? urlOf(place, name) : urlOf("write", topic.name);
  const query = useQuery({
    queryKey: ["workbench", url],
    queryFn: ({ signal }) => fetchPipeline(url, signal),
    refetchInterval: 2000,
    gcTime: 0, // an edit must not start from a cached version
  });
  if (!query.isFetched) return <Loading />;
  if (named && query.data?.topic !== topic.name) {
    return query.error ? (
      <ErrorState error={query.error} />
    ) : (
      <Empty title={`Topic ${topic.name} has no ${place} named ${name}`} />
    );
  }
  return (
    <>
      {query.error && (
        <Notice tone="warning">
          Cannot read the {named ? place : "write pipeline"}: {errorMessage(query.error)}
        </Notice>
      )}
      <Bench
        key={url}
        url={url}
        topic={topic}
        place={place}
        pipeline={query.data}
        saved={saved?.url === url ? saved : undefined}
        onSaved={(result) => {
          setSaved(result);
          if (result.created?.name) setName(result.created.name); // the next save is an update
        }}
      />
    </>
  );
}

/** The result of the last action. */
interface Saved {
  url: string;
  warnings: string[];
  /** The view or derivation that the action has created. */
  created?: Pipeline;
}

interface BenchProps {
  topic: Topic;
  place: Place;
  /** The address of `pipeline`. */
  url: string;
  /** The source of the stages: null if it does not exist, and undefined if it cannot be read. */
  pipeline: Pipeline | null | undefined;
  saved?: Saved;
  onSaved: (saved: Saved) => void;
}

function Bench({ topic, place, url, pipeline, saved, onSaved }: BenchProps) {
  const [, setPlace] = useSearchParam("as", "write");
  const [newOutput, setNewOutput] = useSearchParam("output", `${topic.name}-derived`);
  const [newInputs, setNewInputs] = useNewInputs(topic.name);
  const draftStore = useDraftStore();
  const [drafts, updateDrafts] = useDrafts(url);
  const draft = drafts[place];
  const setDraft = (changed?: Draft) => updateDrafts(() => ({ [place]: changed }));
  /** False if the stages are to be saved as a new view or derivation. */
  const replaces = place === "write" || pipeline?.name !== undefined;
  const [discards, setDiscards] = useState(0);
  const [retries, setRetries] = useState(0);
  const [intent, setIntent] = useState<Intent>();
  const [copying, setCopying] = useState<Intent>();
  const created = saved?.created;
  const newDerivation = place === "derivation" && !replaces;
  const output = place === "derivation" ? (pipeline?.output ?? newOutput) : undefined;
  const inputs = newDerivation ? newInputs : pipeline?.inputs;
  const deployedVersion = pipeline?.version ?? 0;
  const stages = draft?.stages ?? pipeline?.candidate?.stages ?? pipeline?.stages ?? noStages;
  // A stage that is added to a derivation that pauses must not discard records either.
  const pauses = place === "derivation" && (!replaces || pipeline?.stages.some((s) => s.options.on_error === "pause"));
  const proposed = pauses ? "pause" : undefined;
  const version = draft?.version ?? deployedVersion;
  const conflict = replaces && version !== deployedVersion;

  const { samples, controls, placeholder } = useSamples(
    inputs?.map((input) => input.topic) ?? [topic.name],
    !pipeline?.name && Boolean(pipeline?.stages.length),
  );
  const reads = pipeline?.reads_by_default && !pipeline.misreads_rows ? undefined : pipeline?.reads;
  const input = useMemo(() => {
    const adapted = forPlace(newDerivation ? forNewDestination(stages) : stages, place, proposed);
    return { topic: topic.name, place, inputs, output, reads, stages: adapted, samples, retries };
  }, [topic.name, place, inputs, output, reads, newDerivation, proposed, stages, samples, retries]);
  const state = usePreview(input);

  const intentOf = (kind: Intent["kind"]): Intent => ({
    kind,
    topic,
    stages: input.stages,
    inputs,
    output: output ?? "",
    pipeline: (replaces && pipeline) || null,
  });
  function discard() {
    setDraft(undefined);
    setDiscards(discards + 1);
  }
  /** The draft moves along, unless the other place has one. */
  function runAs(other: Place) {
    if (!drafts[other]) updateDrafts(() => ({ [place]: undefined, [other]: draft }));
    else setDiscards(discards + 1);
    setPlace(other);
  }
  async function submit(action: Action) {
    const result = await perform(action);
    const warnings = result?.warnings ?? [];
    const sent = "stages" in action ? action.stages : [];
    const stored = (action.kind === "try" ? result?.candidate : result)?.stages ?? [];
    const continued = (edited: Stage[]) => ({
      stages: withAssignedIDs(edited, sent, stored),
      version: result?.version ?? 0,
    });
    if (!replaces && result?.name) {
      const own = urlOf(place, result.name);
      const editsScript = sent.some((s) => s.source.kind === "script"); // its editor stays open only in a draft
      draftStore.save(own, editsScript ? { [place]: continued(sent) } : {});
      setDraft(undefined);
      return onSaved({ url: own, warnings, created: result });
    }
    onSaved({ url, warnings });
    const queryKey = ["workbench", url];
    await queryClient.cancelQueries({ queryKey });
    queryClient.setQueryData(queryKey, result && { ...result, warnings: [] });
    updateDrafts(({ [place]: old }) => (old?.version === action.version ? { [place]: continued(old.stages) } : {}));
    toast(results[action.kind]);
  }

  const { actions } = places[place];
  const main = actions.at(-1)?.[0] ?? "activate";
  const complete = stages.length > 0 && !checkStages(stages);
  const deployable = complete && !conflict && (place !== "write" || pipeline !== undefined);
  const warnings = (state.error ? [] : (state.preview?.stages ?? [])).flatMap((report, i) =>
    report.warnings.map((text) => `stage ${i} (${report.module}): ${text}`),
  );
  const obstacle = state.pending ? (
    <Notice>Checking the stages…</Notice>
  ) : (
    state.error?.invalid && (
      <Notice tone="danger">
        Stage {state.error.stage}: {state.error.message}
      </Notice>
    )
  );
  return (
    <>
      <div className="row">
        {pipeline?.name ? (
          <h2>
            {places[place].label} {pipeline.name} <Badge>version {pipeline.version}</Badge>
          </h2>
        ) : (
          <div className="wb-places" role="group" aria-label="Run as">
            {Object.entries(places).map(([name, { label }]) => (
              <Button key={name} aria-pressed={name === place} onClick={() => runAs(name as Place)}>
                {label}
              </Button>
            ))}
          </div>
        )}
        <span className="grow" />
        {place === "derivation" && pipeline?.name && <Link href={stateHref(pipeline.name)}>Browse state</Link>}
        {draft && (
          <Button variant="ghost" onClick={discard}>
            Discard draft
          </Button>
        )}
        <Button variant="ghost" disabled={!complete} onClick={() => setCopying(intentOf(main))}>
          Copy as YAML
        </Button>
        {actions.map(([kind, label]) => (
          <Button
            key={kind}
            variant={kind === main ? "primary" : "default"}
            disabled={!deployable}
            onClick={() => setIntent(intentOf(kind))}
          >
            {pipeline?.name ? "Save changes" : label}
          </Button>
        ))}
      </div>
      {pipeline && place === "write" && <Rollout pipeline={pipeline} onAction={(kind) => setIntent(intentOf(kind))} />}
      {pipeline && replaces && <TransformHealth url={url} />}
      {conflict && (
        <Notice tone="warning">
          The deployed version has changed since you began this draft. Discard the draft to load the new stages, or{" "}
          <Button small onClick={() => setDraft({ stages, version: deployedVersion })}>
            Keep my draft
          </Button>
        </Notice>
      )}
      {created && (
        <Notice tone="success">
          Created {created.output ? "derivation" : "view"} {created.name}.{" "}
          <Link href={path`/topics/${created.output ?? created.name ?? ""}/records`}>Browse its records</Link>
        </Notice>
      )}
      <Warnings
        title="Saved with warnings"
        warnings={(saved?.warnings ?? []).filter((text) => place !== "write" || !pipeline?.warnings?.includes(text))}
      />
      <div className="wb-columns">
        <div className="wb-stages">
          {(newDerivation || inputs) && (
            <InputFields
              inputs={inputs ?? [{ topic: topic.name }]}
              onChange={newDerivation ? setNewInputs : undefined}
            />
          )}
          {newDerivation && (
            <Field
              label="Write to topic"
              hint="By default, a new derivation pauses at a record that a stage fails on or rejects."
            >
              <input value={newOutput} spellCheck={false} onChange={(e) => setNewOutput(e.target.value)} />
            </Field>
          )}
          {/* The editors keep their own text, so they are remounted when the stages are replaced. */}
          <StageList
            key={`${discards} ${version}`}
            topic={topic.name}
            place={place}
            proposed={proposed}
            stages={input.stages}
            state={state}
            onChange={(changed) => setDraft({ stages: changed, version })}
          />
          {complete && (
            <details className="wb-command" open>
              <summary>Command line</summary>
              <CodeBlock label="Command line">
                {commandOf({ ...actionOf(intentOf(main)), version: replaces ? version : 0 })}
              </CodeBlock>
            </details>
          )}
        </div>
        <section className="wb-preview" aria-label="Preview">
          {controls}
          <PreviewPane state={state} placeholder={placeholder} onRetry={() => setRetries(retries + 1)} />
        </section>
      </div>
      <Suspense>{copying && <ManifestDialog intent={copying} onClose={() => setCopying(undefined)} />}</Suspense>
      {intent && (
        <ActionDialog
          intent={intent}
          obstacle={obstacle}
          warnings={warnings}
          outcomes={state.error ? [] : (state.preview?.outcomes ?? [])}
          onOutputChange={setNewOutput}
          onSubmit={submit}
          onClose={() => setIntent(undefined)}
        />
      )}
    </>
  );
}
