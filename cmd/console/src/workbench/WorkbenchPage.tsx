import { Link, useLocation } from "wouter";
import { path, useApi, type Topic } from "../api";
import { Badge, Empty, formatInt, LinkButton, Loaded, PageHeader, Table, useSearchParam, type Column } from "../ui";
import { Workbench } from "./Workbench";
import "./workbench.css";

const linkTo = (topic: string) => path`/workbench?topic=${topic}`;

const columns: Column<Topic>[] = [
  { header: "Topic", cell: (t) => <Link href={linkTo(t.name)}>{t.name}</Link>, sort: (t) => t.name },
  {
    header: "Write pipeline",
    cell: (t) => t.pipeline_version && <Badge tone="success">version {t.pipeline_version}</Badge>,
  },
  { header: "Records", cell: (t) => formatInt(t.records), sort: (t) => t.records, numeric: true },
];

export default function WorkbenchPage() {
  const [name] = useSearchParam("topic");
  const [, navigate] = useLocation();
  const list = useApi<{ topics: Topic[] }>("/v1/topics", { refresh: 30_000 });
  const topic = useApi<Topic>(path`/v1/topics/${name}`, { enabled: name !== "", refresh: 30_000 });
  const topics = (list.data?.topics ?? []).filter((t) => !t.view_of);
  if (name === "") {
    const empty = (
      <Empty
        title="No topics"
        action={
          <LinkButton variant="primary" href="/welcome">
            Start with sample data
          </LinkButton>
        }
      >
        Only topics that you may describe are listed.
      </Empty>
    );
    return (
      <>
        <PageHeader
          title="Workbench"
          description="Choose a topic to build a transform and preview it on recent records."
        />
        <Loaded query={list}>
          {() => (
            <Table
              label="Topics"
              rows={topics}
              columns={columns}
              rowKey={(t) => t.name}
              filter={(t) => t.name}
              empty={empty}
            />
          )}
        </Loaded>
      </>
    );
  }
  const picker = (
    <label className="row">
      <span className="muted">Topic</span>
      <select className="wb-topic" value={name} onChange={(e) => navigate(linkTo(e.target.value))}>
        {[...new Set([...topics.map((t) => t.name), name])].map((other) => (
          <option key={other}>{other}</option>
        ))}
      </select>
    </label>
  );
  return (
    <div className="wb">
      <PageHeader
        title="Workbench"
        badges={picker}
        actions={<Link href={path`/topics/${name}/records`}>Browse records</Link>}
      />
      <Loaded query={topic}>
        {(t) =>
          t.view_of ? (
            <Empty
              title={`${name} is a view`}
              action={<LinkButton href={linkTo(t.view_of)}>Open {t.view_of}</LinkButton>}
            >
              Transforms are attached to topics.
            </Empty>
          ) : (
            <Workbench key={name} topic={t} />
          )
        }
      </Loaded>
    </div>
  );
}
