import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useLocation } from "wouter";
import { parseJSON, path, request, send, type Queue } from "../api";
import { TopicInput } from "../topics/TopicInput";
import { Dialog, Field, FormDialog, Loaded, Notice, toast } from "../ui";

/** Creates a queue, or edits the given one. */
export function QueueDialog({ queue, onClose }: { queue?: Queue; onClose: () => void }) {
  return queue ? <EditDialog name={queue.queue} onClose={onClose} /> : <QueueForm onClose={onClose} />;
}

/** Reads the settings once, with the ETag that identifies them. */
function EditDialog({ name, onClose }: { name: string; onClose: () => void }) {
  const query = useQuery({
    queryKey: ["queue settings", name],
    queryFn: async ({ signal }) => {
      const response = await send(path`/v1/queues/${name}`, { signal });
      const etag = response.headers.get("ETag")?.replace(/^W\//, ""); // a proxy that compresses makes it weak
      return { queue: parseJSON<Queue>(await response.text()), etag };
    },
    staleTime: "static",
    gcTime: 0,
  });
  if (query.data) return <QueueForm {...query.data} onClose={onClose} />;
  return (
    <Dialog title={`Settings of ${name}`} onClose={onClose}>
      <Loaded query={query}>{() => null}</Loaded>
    </Dialog>
  );
}

function QueueForm({ queue, etag, onClose }: { queue?: Queue; etag?: string; onClose: () => void }) {
  const [, navigate] = useLocation();
  const [name, setName] = useState(queue?.queue ?? "");
  const [topic, setTopic] = useState(queue?.topic ?? "");
  const [start, setStart] = useState("earliest");
  const [lease, setLease] = useState(String(queue?.lease_ms ?? ""));
  const [deliveries, setDeliveries] = useState(String(queue?.max_deliveries ?? ""));
  const [deadLetters, setDeadLetters] = useState(queue?.dead_letter_topic ?? "");
  const [pending, setPending] = useState(String(queue?.max_pending ?? ""));
  const [dueHeader, setDueHeader] = useState(queue?.due_header ?? "");

  async function save() {
    const json = {
      topic,
      start: queue ? undefined : start,
      lease_ms: Number(lease),
      max_deliveries: Number(deliveries),
      dead_letter_topic: deadLetters,
      max_pending: Number(pending),
      due_header: dueHeader || undefined,
    };
    const headers: Record<string, string> = queue ? { "If-Match": etag ?? "" } : { "If-None-Match": "*" };
    await request(path`/v1/queues/${name}`, { method: "PUT", json, headers });
    toast(`Saved queue ${name}.`);
    if (!queue) navigate(path`/queues/${name}`);
  }

  return (
    <FormDialog
      title={queue ? `Settings of ${name}` : "Create queue"}
      action={queue ? "Save" : "Create"}
      onSubmit={save}
      onClose={onClose}
    >
      {!queue && (
        <>
          <Field label="Name">
            <input required value={name} onChange={(e) => setName(e.target.value)} autoComplete="off" />
          </Field>
          <Field label="Source topic or view">
            <TopicInput required value={topic} onChange={setTopic} />
          </Field>
          <Field label="Start at">
            <select value={start} onChange={(e) => setStart(e.target.value)}>
              <option value="earliest">Earliest record</option>
              <option value="latest">Next new record</option>
            </select>
          </Field>
        </>
      )}
      <Field label="Lease (ms)" hint="An unacknowledged record is redelivered after this time">
        <input type="number" min={1} placeholder="30000" value={lease} onChange={(e) => setLease(e.target.value)} />
      </Field>
      <Field label="Dead-letter topic">
        <TopicInput placeholder="None" value={deadLetters} onChange={setDeadLetters} />
      </Field>
      <Field label="Maximum deliveries">
        <input
          type="number"
          min={1}
          placeholder={deadLetters ? "5" : "No limit"}
          value={deliveries}
          onChange={(e) => setDeliveries(e.target.value)}
        />
      </Field>
      <Field label="Maximum pending records">
        <input type="number" min={1} placeholder="10000" value={pending} onChange={(e) => setPending(e.target.value)} />
      </Field>
      <Field label="Due header" hint="A record with this header is not delivered before the time in it">
        <input placeholder="None" value={dueHeader} onChange={(e) => setDueHeader(e.target.value)} autoComplete="off" />
      </Field>
      {deliveries && !deadLetters && (
        <Notice tone="warning">Without a dead-letter topic, a record is discarded after its last delivery.</Notice>
      )}
    </FormDialog>
  );
}
