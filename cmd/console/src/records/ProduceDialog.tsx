import { Plus, X } from "lucide-react";
import { useRef, useState } from "react";
import { Link } from "wouter";
import {
  path,
  request,
  stringifyJSON,
  useAction,
  useApi,
  WasmillError,
  type Pipeline,
  type ProduceResult,
  type Topic,
} from "../api";
import { SubjectInput } from "../schemas/SubjectInput";
import { Button, Checkbox, Dialog, ErrorNotice, Field, Notice } from "../ui";
import { encode, encodings, initialInput, inputError, type Input } from "./input";
import { randomID } from "./randomID";

async function produce(topic: string, body: string, key: string): Promise<ProduceResult> {
  const headers = { "Content-Type": "application/json", "Idempotency-Key": key };
  try {
    return await request<ProduceResult>(path`/v1/topics/${topic}/records`, { body, headers });
  } catch (error) {
    if (!(error instanceof WasmillError && error.fields["rejected"])) throw error;
    return { topic, partitions: [], rejected: error.fields["rejected"] as ProduceResult["rejected"] };
  }
}

function Verdict({ topic, result }: { topic: string; result: ProduceResult }) {
  const pipeline = useApi<Pipeline | null>(path`/v1/topics/${topic}/pipeline`, { optional: true, refresh: false }).data;
  const stages = [...(pipeline?.stages ?? []), ...(pipeline?.candidate?.stages ?? [])];
  return (
    <>
      {result.partitions
        .filter(({ count }) => count > 0)
        .map(({ partition, base_offset, count }) => (
          <Notice key={partition} tone="success">
            Stored {count > 1 && `as ${count} records `}in partition {partition} at offset {String(base_offset)}.
          </Notice>
        ))}
      {result.dropped && <Notice tone="warning">Dropped by the pipeline.</Notice>}
      {result.rejected?.map(({ module, code, message }, i) => (
        <Notice key={i} tone="danger">
          Rejected by {module ?? "the broker"} (code {code}): {message}
        </Notice>
      ))}
      {result.routed?.map((to, i) => {
        const dead = stages.some((stage) => stage.dead_letter_topic === to.topic);
        const record = to.offset < 0 ? "" : `?record=${to.partition}:${to.offset}`;
        return (
          <Notice key={i} tone={dead ? "warning" : "accent"}>
            {dead ? "Dead-lettered" : "Routed"} to{" "}
            <Link href={path`/topics/${to.topic}/${dead ? "dead-letters" : "records"}` + record}>{to.topic}</Link>.
          </Notice>
        );
      })}
    </>
  );
}

function EncodingField({ label, input, set }: { label: string; input: Input; set: (input: Input) => void }) {
  return (
    <Field label={label}>
      <select value={input.encoding} onChange={(event) => set({ ...input, encoding: event.target.value })}>
        {Object.entries(encodings).map(([value, name]) => (
          <option key={value} value={value}>
            {name}
          </option>
        ))}
      </select>
    </Field>
  );
}

type Header = Record<"key" | "value", string>;

function HeaderFields({ headers, set }: { headers: Header[]; set: (headers: Header[]) => void }) {
  return (
    <>
      {headers.map((header, i) => (
        <div key={i} className="row">
          {(["key", "value"] as const).map((field) => (
            <input
              key={field}
              className="grow mono"
              aria-label={`Header ${i + 1} ${field === "key" ? "name" : "value"}`}
              placeholder={field === "key" ? "Name" : "Value"}
              required={field === "key"}
              value={header[field]}
              onChange={(event) => set(headers.with(i, { ...header, [field]: event.target.value }))}
            />
          ))}
          <Button variant="ghost" aria-label={`Remove header ${i + 1}`} onClick={() => set(headers.toSpliced(i, 1))}>
            <X />
          </Button>
        </div>
      ))}
      <div>
        <Button small onClick={() => set([...headers, { key: "", value: "" }])}>
          <Plus /> Add header
        </Button>
      </div>
    </>
  );
}

function SubjectField({ label, input, set }: { label: string; input: Input; set: (input: Input) => void }) {
  if (input.encoding !== "schema") return null;
  return (
    <Field label={label} hint="The JSON is encoded with the latest version of this subject.">
      <SubjectInput required value={input.subject} onChange={(subject) => set({ ...input, subject })} />
    </Field>
  );
}

export function ProduceDialog(props: { topic: Topic; onClose: () => void }) {
  const { name: topic, partitions, effective_config: config } = props.topic;
  const { onClose } = props;
  const [key, setKey] = useState(() => initialInput("key", topic, config));
  const [value, setValue] = useState(() => initialInput("value", topic, config));
  const [tombstone, setTombstone] = useState(false);
  const [headers, setHeaders] = useState<Header[]>([]);
  const [partition, setPartition] = useState("");
  const keyError = key.text === "" ? undefined : inputError(key);
  const valueError = tombstone ? undefined : inputError(value);
  const valid = !keyError && !valueError;

  async function encodeBody(): Promise<string> {
    const encodedKey = key.text === "" ? {} : await encode("key", key);
    const encodedValue = tombstone ? {} : await encode("value", value);
    const record = { ...encodedKey, ...encodedValue, headers, partition: partition ? +partition : undefined };
    return stringifyJSON({ records: [record] });
  }

  // A retry after a lost response has the same body and idempotency key, even if the subject has a new version by then.
  // It therefore cannot write the record twice.
  const unanswered = useRef<{ form: string; body: string; key: string }>(undefined);
  const submit = useAction(async () => {
    const form = JSON.stringify([key, value, tombstone, headers, partition]);
    if (unanswered.current?.form !== form) unanswered.current = { form, body: await encodeBody(), key: randomID() };
    const result = await produce(topic, unanswered.current.body, unanswered.current.key);
    unanswered.current = undefined;
    return result;
  });

  return (
    <Dialog title={`Produce to ${topic}`} onClose={onClose} wide>
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          if (valid && !submit.isPending) submit.mutate();
        }}
      >
        <div className="records-form">
          <Field label="Key" error={keyError}>
            <input
              className="mono"
              placeholder="null"
              value={key.text}
              onChange={(event) => setKey({ ...key, text: event.target.value })}
            />
          </Field>
          <EncodingField label="Key format" input={key} set={setKey} />
          <Field label="Value" error={valueError}>
            <textarea
              className="mono"
              rows={8}
              spellCheck={false}
              disabled={tombstone}
              value={value.text}
              onChange={(event) => setValue({ ...value, text: event.target.value })}
            />
          </Field>
          <div className="stack">
            <EncodingField label="Value format" input={value} set={setValue} />
            <Field label="Partition">
              <select value={partition} onChange={(event) => setPartition(event.target.value)}>
                <option value="">By key</option>
                {Array.from({ length: partitions }, (_, number) => (
                  <option key={number}>{number}</option>
                ))}
              </select>
            </Field>
            <Checkbox label="Tombstone" checked={tombstone} onChange={(event) => setTombstone(event.target.checked)} />
          </div>
        </div>
        <SubjectField label="Key subject" input={key} set={setKey} />
        <SubjectField label="Value subject" input={value} set={setValue} />
        <HeaderFields headers={headers} set={setHeaders} />
        <ErrorNotice error={submit.error} />
        {submit.data && <Verdict topic={topic} result={submit.data} />}
        <div className="row end">
          <Button onClick={onClose}>Done</Button>
          <Button type="submit" variant="primary" disabled={!valid} busy={submit.isPending}>
            Produce
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
