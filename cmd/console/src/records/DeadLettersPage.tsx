import { useQuery } from "@tanstack/react-query";
import { RotateCcw } from "lucide-react";
import { useState } from "react";
import { path, useApi, type Derivation, type Pipeline, type QueueList, type Topic } from "../api";
import type { SinkConnector } from "../connectors/types";
import { sourcesOf } from "../topics/sources";
import { Button, Field, Loading, TopicHeader, useParam, useSearchParam } from "../ui";
import { findLetterTopics } from "./letterTopics";
import { RecordBrowser } from "./RecordBrowser";
import { ReplayDialog, type ReplayTarget } from "./ReplayDialog";

/** The topics that receive a topic's dead letters, as far as the user may see them. Undefined while loading. */
function useConfiguredTopics(topic: string): string[] | undefined {
  const once = { refresh: false } as const;
  const pipeline = useApi<Pipeline | null>(path`/v1/topics/${topic}/pipeline`, { ...once, optional: true });
  const derivations = useApi<{ derivations: Derivation[] }>("/v1/derivations", once);
  const queues = useApi<QueueList>("/v1/queues", once);
  const sinks = useApi<{ sinks: SinkConnector[] }>("/v1/sinks", once);
  if (![pipeline, derivations, queues, sinks].every((query) => query.isFetchedAfterMount)) return undefined;
  const writers = [
    ...(pipeline.data?.stages ?? []),
    ...(pipeline.data?.candidate?.stages ?? []),
    ...(derivations.data?.derivations ?? []).flatMap((d) => (sourcesOf(d).includes(topic) && d.stages) || []),
    ...(queues.data?.queues ?? []).filter((queue) => queue.topic === topic),
    ...(sinks.data?.sinks ?? []).flatMap((sink) => (sink.reads?.includes(topic) && sink.spec) || []),
  ];
  return [...new Set(writers.flatMap((writer) => writer.dead_letter_topic || []))];
}

/** The dead-letter topics, first those that hold letters. Undefined while loading. */
function useDeadLetterTopics(topic: string, all: Topic[] | undefined): string[] | undefined {
  const configured = useConfiguredTopics(topic);
  return useQuery({
    queryKey: ["dead-letter topics", topic],
    queryFn: ({ signal }) => findLetterTopics(topic, configured ?? [], all ?? [], signal),
    enabled: configured !== undefined && all !== undefined,
    staleTime: "static", // a later change of the stages must not close the list
    gcTime: 0,
  }).data;
}

/** Lists the dead letters that came from a topic, or those that are stored in it. */
function DeadLetters({ topic, destinations, all }: { topic: string; destinations: string[]; all: Topic[] }) {
  const [initial] = useState(destinations[0] ?? topic); // stays selected if the pipeline changes
  const [stored, setStored] = useSearchParam("in", initial);
  const partitions = useApi<Topic>(path`/v1/topics/${stored}`).data?.partitions ?? 0;
  const [target, setTarget] = useState<ReplayTarget>();
  const [replays, setReplays] = useState(0); // the list is read again to show new marks
  const choices = [...new Set([...destinations, stored, topic, ...all.map(({ name }) => name)])];
  function close() {
    setTarget(undefined);
    setReplays(replays + 1);
  }
  return (
    <>
      <RecordBrowser
        key={replays}
        source={{ topic: stored, deadLetters: true }}
        origin={stored === topic ? undefined : topic}
        partitions={partitions}
        listActions={(rows, partition) => (
          <Button small disabled={rows.length === 0} onClick={() => setTarget({ rows, partition })}>
            <RotateCcw /> Replay all
          </Button>
        )}
        recordActions={(row) => (
          <Button variant="primary" disabled={!row.cause} onClick={() => setTarget({ rows: [row], single: true })}>
            <RotateCcw /> Replay this record
          </Button>
        )}
      >
        {choices.length > 1 && (
          <Field label="Dead-letter topic">
            <select value={stored} onChange={(event) => setStored(event.target.value)}>
              {choices.map((name) => (
                <option key={name}>{name}</option>
              ))}
            </select>
          </Field>
        )}
      </RecordBrowser>
      {target && <ReplayDialog topic={stored} target={target} onClose={close} />}
    </>
  );
}

export default function DeadLettersPage() {
  const topic = useParam("topic");
  const listed = useApi<{ topics: Topic[] }>("/v1/topics", { refresh: false });
  const all = listed.isFetchedAfterMount
    ? (listed.data?.topics ?? []).filter((t) => !t.view_of && !t.name.startsWith("__"))
    : undefined;
  const destinations = useDeadLetterTopics(topic, all);
  return (
    <>
      <TopicHeader topic={topic} />
      {destinations ? <DeadLetters topic={topic} destinations={destinations} all={all ?? []} /> : <Loading />}
    </>
  );
}
