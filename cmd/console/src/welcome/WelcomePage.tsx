import { ArrowRight, Check } from "lucide-react";
import type { ReactNode } from "react";
import { useLocation } from "wouter";
import { path, request, useAction, useApi, WasmillError, type ProduceResult, type Topic } from "../api";
import { Button, CodeBlock, ErrorNotice, LinkButton, Loaded, PageHeader, plural, wasmill } from "../ui";
import { urlOf } from "../workbench/action";
import { newStage } from "../workbench/model";
import { useDraftStore } from "../workbench/useDraft";
import { sampleOrders } from "./orders";
import "./welcome.css";

const topic = "sample-orders";
const batch = 60;

async function produceOrders(): Promise<void> {
  await request("/v1/topics", { json: { name: topic, partitions: 1 } }).catch((error: unknown) => {
    if (!(error instanceof WasmillError && error.code === "TOPIC_ALREADY_EXISTS")) throw error;
  });
  const { partitions, rejected } = await request<ProduceResult>(path`/v1/topics/${topic}/records`, {
    json: { records: sampleOrders(batch) },
  });
  const problem = partitions.find((p) => p.error)?.error?.detail ?? rejected?.[0]?.message;
  if (problem !== undefined) throw new Error(`Some orders were not stored: ${problem}`);
}

function Step({
  number,
  title,
  done,
  children,
}: {
  number: number;
  title: string;
  done?: boolean;
  children: ReactNode;
}) {
  return (
    <section className="card welcome-step" aria-label={title}>
      <span className={`welcome-number ${done ? "tone-success" : "tone-accent"}`}>
        {done ? <Check role="img" aria-label="Done" /> : number}
      </span>
      <div className="stack grow">
        <h2>{title}</h2>
        {children}
      </div>
    </section>
  );
}

export default function WelcomePage() {
  const [, navigate] = useLocation();
  const query = useApi<Topic | null>(path`/v1/topics/${topic}`, { optional: true });
  const produce = useAction(produceOrders);
  const drafts = useDraftStore();
  const records = query.data?.records ?? 0;
  const transformed = Boolean(query.data?.pipeline_version);
  function openWorkbench() {
    const stages = [newStage("pii", { kind: "plugin", plugin: "pii" }, '{"detect":["email","card"]}')];
    const url = urlOf("write", topic);
    if (!transformed) drafts.save(url, { write: { stages, version: 0 }, ...drafts.load(url) });
    navigate(path`/workbench?topic=${topic}`);
  }
  return (
    <div className="stack welcome">
      <PageHeader
        title="Welcome to Wasmill"
        description="Wasmill is an event broker that transforms records as they are written or read. Try it in three steps."
      />
      <Loaded query={query}>
        {() => (
          <>
            <Step number={1} title="Add sample data" done={records > 0}>
              <p className="muted">
                Create the topic <code>{topic}</code> with {batch} fictitious orders that contain email addresses and
                card numbers.
              </p>
              <div className="row">
                <Button
                  variant={records > 0 ? "default" : "primary"}
                  busy={produce.isPending}
                  onClick={() => produce.mutate()}
                >
                  {records > 0 ? "Add more orders" : "Create sample data"}
                </Button>
                <span className="muted" role="status">
                  {records > 0 && `${topic} has ${plural(records, "record")}.`}
                </span>
              </div>
              <ErrorNotice error={produce.error} />
            </Step>
            <Step number={2} title="Build your first transform" done={transformed}>
              <p className="muted">
                Preview a built-in plugin that masks the personal data, then activate it. You can also write JavaScript
                or Python.
              </p>
              <div>
                <Button
                  variant={records > 0 && !transformed ? "primary" : "default"}
                  disabled={!query.data}
                  onClick={openWorkbench}
                >
                  Open the workbench <ArrowRight />
                </Button>
              </div>
            </Step>
            <Step number={3} title="Watch it work">
              <p className="muted">
                Once the transform is active, it masks new records before they are stored. Add more orders, or produce
                your own:
              </p>
              <CodeBlock label="Produce command">{`echo '{"email":"customer@example.com"}' | ${wasmill("produce", [topic])}`}</CodeBlock>
              {query.data && (
                <div>
                  <LinkButton href={path`/topics/${topic}/records`}>Browse the records</LinkButton>
                </div>
              )}
            </Step>
          </>
        )}
      </Loaded>
    </div>
  );
}
