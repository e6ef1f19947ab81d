import { Plus, X } from "lucide-react";
import { useMemo } from "react";
import { useApi, type DerivationInput, type Topic } from "../api";
import { Button, useSearchParam } from "../ui";
import { inputArgument } from "./command";

const maxInputs = 16;

/** The inputs of a new derivation, which are kept in the address. Undefined if it reads only `topic`. */
export function useNewInputs(topic: string): [DerivationInput[] | undefined, (inputs: DerivationInput[]) => void] {
  const [text, setText] = useSearchParam("inputs");
  const inputs = useMemo(() => {
    const parsed = text.split("\n").map((line) => {
      const [name = "", ...key] = line.split(":");
      return { topic: name, key: key.join(":") || undefined };
    });
    return parsed.length > 1 && parsed[0]?.topic === topic ? parsed : undefined;
  }, [text, topic]);
  return [inputs, (changed) => setText(changed.length > 1 ? changed.map(inputArgument).join("\n") : "")];
}

interface Props {
  inputs: DerivationInput[];
  /** Absent if the derivation exists, because its inputs cannot be changed. */
  onChange?: (inputs: DerivationInput[]) => void;
}

/** The topics that a derivation reads, and their join keys. The first is the topic of the workbench. */
export function InputFields({ inputs, onChange }: Props) {
  const { data } = useApi<{ topics: Topic[] }>("/v1/topics", { refresh: 30_000 });
  const unused = (data?.topics ?? [])
    .filter((t) => !t.view_of && !inputs.some(({ topic }) => topic === t.name))
    .map((t) => t.name);
  const [next] = unused;
  const several = inputs.length > 1;
  return (
    <div className="wb-form">
      <fieldset className="wb-wide">
        {several && <legend>Inputs and join keys{!onChange && " (cannot be changed)"}</legend>}
        {several &&
          inputs.map((input, i) => (
            <div key={i} className="wb-pair">
              <select
                aria-label={`Input ${i + 1}`}
                disabled={!onChange || i === 0}
                value={input.topic}
                onChange={(e) => onChange?.(inputs.with(i, { ...input, topic: e.target.value }))}
              >
                {[input.topic, ...unused].sort().map((name) => (
                  <option key={name}>{name}</option>
                ))}
              </select>
              <input
                className="mono"
                spellCheck={false}
                aria-label={`Join key of input ${i + 1}`}
                placeholder={onChange ? "key, or value.id" : "key"}
                disabled={!onChange}
                value={input.key ?? ""}
                onChange={(e) => onChange?.(inputs.with(i, { ...input, key: e.target.value }))}
              />
              {onChange && (
                <Button
                  small
                  variant="ghost"
                  aria-label={`Remove input ${i + 1}`}
                  disabled={i === 0}
                  onClick={() => onChange(inputs.toSpliced(i, 1))}
                >
                  <X />
                </Button>
              )}
            </div>
          ))}
        {onChange && (
          <Button
            small
            disabled={!next || inputs.length >= maxInputs}
            onClick={() => next && onChange([...inputs, { topic: next }])}
          >
            <Plus /> Add input
          </Button>
        )}
      </fieldset>
    </div>
  );
}
