import { useQuery } from "@tanstack/react-query";
import { RefreshCw } from "lucide-react";
import { useMemo, useState } from "react";
import { Button, Empty, ErrorState, Field, Loading, useSearchParam } from "../ui";
import { loadSamples, mergeSamples, typedSamples, type Samples } from "./samples";

const counts = ["20", "50", "100"];
const none: Samples = { samples: [], omissions: [] };

/** The input of the preview, with the controls that select it and a placeholder for when there is none. */
export function useSamples(topics: string[], transformed: boolean) {
  const [source, setSource] = useSearchParam("samples", "20");
  const [texts, setTexts] = useState(new Map<string, string>());
  const [timestamp] = useState(() => new Date().toISOString());
  const typed = source === "custom";
  const count = counts.includes(source) ? Number(source) : 20;
  const query = useQuery({
    queryKey: ["workbench samples", topics, count],
    queryFn: async () =>
      mergeSamples(topics, await Promise.all(topics.map((topic) => loadSamples(topic, count / topics.length)))),
    enabled: !typed,
    refetchOnWindowFocus: false,
    structuralSharing: false,
  });
  const names = topics.join(); // unlike the array, it is equal between renders
  const custom = useMemo(() => {
    const all = names.split(",");
    const each = all.map((topic) => typedSamples(texts.get(topic) ?? "", timestamp));
    return mergeSamples(all, each);
  }, [names, texts, timestamp]);
  const several = topics.length > 1;
  const { samples, omissions } = typed ? custom : (query.data ?? none);
  const notes =
    transformed && !typed
      ? ["Records written since the pipeline was set have already passed through it.", ...omissions]
      : omissions;
  const controls = (
    <>
      <div className="row">
        <h2 className="grow">Preview</h2>
        <select aria-label="Samples" value={source} onChange={(e) => setSource(e.target.value)}>
          {counts.map((n) => (
            <option key={n} value={n}>
              {n} recent records
            </option>
          ))}
          <option value="custom">Custom values</option>
        </select>
        {!typed && (
          <Button aria-label="Reload samples" title="Reload samples" onClick={() => void query.refetch()}>
            <RefreshCw />
          </Button>
        )}
      </div>
      {typed &&
        topics.map((topic) => {
          const values = (
            <textarea
              aria-label={several ? undefined : "Sample values"}
              placeholder="One value per line"
              rows={several ? 2 : 4}
              spellCheck={false}
              value={texts.get(topic) ?? ""}
              onChange={(e) => setTexts(new Map(texts).set(topic, e.target.value))}
              key={topic}
            />
          );
          return several ? (
            <Field key={topic} label={`Sample values of ${topic}`}>
              {values}
            </Field>
          ) : (
            values
          );
        })}
      {notes.length > 0 && <p className="muted small">{notes.join(" ")}</p>}
    </>
  );
  function placeholder() {
    if (typed) return samples.length === 0 && <Empty title="No samples">Enter one value per line.</Empty>;
    if (query.error) return <ErrorState error={query.error} retry={query.refetch} />;
    if (!query.data) return <Loading label="Reading recent records…" />;
    const action = <Button onClick={() => setSource("custom")}>Enter custom values</Button>;
    return samples.length === 0 && <Empty title="No records to preview" action={action} />;
  }
  return { samples, controls, placeholder: placeholder() };
}
