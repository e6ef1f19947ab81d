import { Blocks, Braces, Package } from "lucide-react";
import { useState } from "react";
import { useApi, type Plugin } from "../api";
import { Button, Command, Dialog, Empty, formatBytes, Loaded } from "../ui";
import { duplicate, maxStages, newStage, unusedModuleName, type Place, type Policy, type Stage } from "./model";
import { languageOf, type Script } from "./script";
import { StageCard } from "./StageCard";
import type { PreviewState } from "./usePreview";

interface Props {
  topic: string;
  place: Place;
  /** The on_error policy of the stages that set none, if it is not the broker's default. */
  proposed?: Policy;
  stages: Stage[];
  state: PreviewState;
  onChange: (stages: Stage[]) => void;
}

export function StageList({ topic, place, proposed, stages, state, onChange }: Props) {
  const [choosing, setChoosing] = useState<"plugin" | "module">();
  function add(stage: Stage) {
    onChange([...stages, stage]);
    setChoosing(undefined);
  }
  function addScript(language?: Script["language"]) {
    const name = unusedModuleName(`${topic.slice(0, 200)}-script`, stages);
    add(newStage(name, { kind: "script", language, script: languageOf({ language }).starter }));
  }
  const preview = state.error ? undefined : state.preview;
  const notes = preview?.outcomes.flatMap((outcome) => outcome.notes) ?? [];
  const full = stages.length >= maxStages;
  return (
    <>
      {stages.map((stage, i) => {
        const moveTo = (to: number) => () => onChange(stages.toSpliced(i, 1).toSpliced(to, 0, stage));
        const report = preview?.stages[i];
        return (
          <StageCard
            key={stage.id}
            stage={stage}
            number={i}
            place={place}
            proposed={proposed}
            report={report?.module === stage.module ? report : undefined}
            error={state.error?.stage === i ? state.error.message : undefined}
            failure={notes.find((note) => note.stage === i && /\.(js|py):/.test(note.message))?.message}
            onChange={(changed) => onChange(stages.with(i, changed))}
            onMoveUp={i > 0 ? moveTo(i - 1) : undefined}
            onMoveDown={i < stages.length - 1 ? moveTo(i + 1) : undefined}
            onDuplicate={full ? undefined : () => onChange(stages.toSpliced(i + 1, 0, duplicate(stage)))}
            onRemove={() => onChange(stages.toSpliced(i, 1))}
          />
        );
      })}
      <div className="wb-add" role="group" aria-label="Add a stage">
        {stages.length === 0 && (
          <Empty title="No stages yet" icon={<Blocks />}>
            Add a stage to see its effect on this topic's records. Nothing is stored until you deploy.
          </Empty>
        )}
        <div className="row">
          <span className="muted">Add stage</span>
          <Button small disabled={full} onClick={() => setChoosing("plugin")}>
            <Blocks /> Built-in
          </Button>
          <Button small disabled={full} onClick={() => addScript()}>
            <Braces /> JavaScript
          </Button>
          <Button small disabled={full} onClick={() => addScript("python")}>
            <Braces /> Python
          </Button>
          <Button small disabled={full} onClick={() => setChoosing("module")}>
            <Package /> Stored module
          </Button>
        </div>
      </div>
      {choosing && (
        <Dialog
          wide
          title={choosing === "plugin" ? "Add a built-in plugin" : "Add a stored module"}
          onClose={() => setChoosing(undefined)}
        >
          {choosing === "plugin" ? <PluginChoices onChoose={add} /> : <ModuleChoices onChoose={add} />}
        </Dialog>
      )}
    </>
  );
}

function Choice({ name, summary, onClick }: { name: string; summary: string; onClick: () => void }) {
  return (
    <button type="button" className="wb-choice" onClick={onClick}>
      <strong className="truncate">{name}</strong>
      <span className="muted small">{summary}</span>
    </button>
  );
}

function PluginChoices({ onChoose }: { onChoose: (stage: Stage) => void }) {
  return (
    <Loaded query={useApi<{ plugins: Plugin[] }>("/v1/plugins", { refresh: false })}>
      {({ plugins }) => (
        <div className="wb-gallery">
          {plugins.map(({ name, summary, example }) => (
            <Choice
              key={name}
              name={name}
              summary={summary}
              onClick={() => onChoose(newStage(name, { kind: "plugin", plugin: name }, JSON.stringify(example)))}
            />
          ))}
        </div>
      )}
    </Loaded>
  );
}

function ModuleChoices({ onChoose }: { onChoose: (stage: Stage) => void }) {
  return (
    <Loaded
      query={useApi<{ modules: { name: string; version: number; size: number }[] }>("/v1/modules", { refresh: false })}
    >
      {({ modules }) =>
        modules.length === 0 ? (
          <Empty title="No stored modules">
            Upload one with <Command>module push NAME FILE</Command>.
          </Empty>
        ) : (
          <div className="wb-gallery">
            {modules.map(({ name, version, size }) => (
              <Choice
                key={name}
                name={name}
                summary={`version ${version}, ${formatBytes(size)}`}
                onClick={() => onChoose(newStage(name, { kind: "module", version }))}
              />
            ))}
          </div>
        )
      }
    </Loaded>
  );
}
