import { ArrowDown, ArrowUp, Copy, Trash2 } from "lucide-react";
import { lazy, Suspense, useState } from "react";
import { path, useAction, useApi, type ModuleVersions, type Plugin } from "../api";
import { Badge, Button, ErrorNotice, formatCompact, Loading, Notice, Tabs } from "../ui";
import { ConfigForm, isObjectText } from "./ConfigForm";
import { formOf } from "./forms";
import { pretty } from "./jsontext";
import { reference, type Place, type Policy, type Stage } from "./model";
import { OptionsForm } from "./OptionsForm";
import type { StageReport } from "./preview";
import { errorLine, fetchScript, languageOf } from "./script";
import { StageTables } from "./StageTables";

const Editor = lazy(() => import("./Editor"));

interface Props {
  stage: Stage;
  number: number;
  place: Place;
  proposed?: Policy;
  report?: StageReport;
  /** Why the stage cannot run. */
  error?: string;
  /** The message of a record that the stage failed on or rejected. */
  failure?: string;
  onChange: (stage: Stage) => void;
  onMoveUp?: () => void;
  onMoveDown?: () => void;
  onDuplicate?: () => void;
  onRemove: () => void;
}

const sentence = (text: string) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;

const kinds = { plugin: "Built-in", module: "Stored" };

export function StageCard({
  stage,
  number,
  place,
  proposed,
  report,
  error,
  failure,
  onChange,
  onMoveUp,
  onMoveDown,
  onDuplicate,
  onRemove,
}: Props) {
  const { source, config } = stage;
  const { data } = useApi<ModuleVersions>(path`/v1/modules/${stage.module}/versions`, {
    refresh: false,
    enabled: source.kind === "module",
  });
  const stored = source.kind === "module" ? data?.versions?.find((m) => m.version === source.version) : undefined;
  const plugin = source.kind === "plugin" ? source.plugin : (stored?.builtin ?? "");
  const listed = useApi<{ plugins: Plugin[] }>("/v1/plugins", { refresh: false, enabled: plugin !== "" });
  const described = listed.data?.plugins.find(({ name }) => name === plugin);
  const fields = formOf(plugin, described?.example);
  const tabs = [
    ...(source.kind === "script" ? [{ id: "code", label: "Code" }] : fields ? [{ id: "form", label: "Form" }] : []),
    { id: "json", label: fields ? "JSON" : "Config" },
    { id: "options", label: "Options" },
  ];
  const [chosen, setTab] = useState<string>();
  const tab = tabs.some(({ id }) => id === chosen) ? chosen : tabs[0]?.id;
  const openScript = useAction(
    (version: number) => fetchScript(stage.module, version),
    (script) => {
      onChange({ ...stage, source: { kind: "script", ...script } });
      setTab("code");
    },
  );
  const message = error ?? failure;
  return (
    <section className={error ? "wb-stage wb-invalid" : "wb-stage"} aria-label={`Stage ${number}`}>
      <header>
        <span className="wb-number">{number}</span>
        <h2 className="truncate">{reference(stage)}</h2>
        <Badge>{source.kind === "script" ? languageOf(source).title : kinds[source.kind]}</Badge>
        <span className="grow" />
        <span className="wb-counts muted small">
          {report && `${report.input} in, ${report.output} out, ${formatCompact(report.fuel)} fuel`}
        </span>
        <Button small variant="ghost" aria-label="Move up" disabled={!onMoveUp} onClick={onMoveUp}>
          <ArrowUp />
        </Button>
        <Button small variant="ghost" aria-label="Move down" disabled={!onMoveDown} onClick={onMoveDown}>
          <ArrowDown />
        </Button>
        <Button small variant="ghost" aria-label="Duplicate stage" disabled={!onDuplicate} onClick={onDuplicate}>
          <Copy />
        </Button>
        <Button small variant="ghost" aria-label="Remove stage" onClick={onRemove}>
          <Trash2 />
        </Button>
      </header>
      <Tabs label={`Stage ${number} editor`} tabs={tabs} value={tab ?? ""} onChange={setTab}>
        <Suspense fallback={<Loading label="Loading the editor…" />}>
          {tab === "form" && fields && (
            <ConfigForm fields={fields} initial={config} onChange={(text) => onChange({ ...stage, config: text })} />
          )}
          {tab === "code" && source.kind === "script" && (
            <Editor
              label={`${languageOf(source).title} source`}
              language={source.language ?? "javascript"}
              initial={source.script}
              onChange={(script) => onChange({ ...stage, source: { ...source, script } })}
              errorLine={errorLine(stage.module, source, message ?? "")}
              errorText={message}
            />
          )}
          {tab === "json" && (
            <Editor
              label="Configuration JSON"
              language="json"
              initial={isObjectText(config) ? pretty(config) : config}
              onChange={(text) => onChange({ ...stage, config: text })}
            />
          )}
          {tab === "options" && <OptionsForm stage={stage} place={place} proposed={proposed} onChange={onChange} />}
        </Suspense>
        {source.kind === "module" && !fields && (
          <div>
            <Button small busy={openScript.isPending} onClick={() => openScript.mutate(source.version)}>
              Edit source
            </Button>
          </div>
        )}
        <StageTables stage={stage} />
        <ErrorNotice error={openScript.error} />
        {described?.stateful && place !== "derivation" && (
          <Notice tone="warning">This plugin keeps state, so it can be deployed only in a derivation.</Notice>
        )}
        {report?.warnings.map((text) => (
          <Notice key={text} tone="warning">
            {sentence(text)}
          </Notice>
        ))}
        {error && <Notice tone="danger">{error}</Notice>}
      </Tabs>
    </section>
  );
}
