import { Link } from "wouter";
import { path, useApi, type Module } from "../api";
import { Empty, formatBytes, formatTime, LinkButton, Loaded, PageHeader, Table } from "../ui";
import { useUsage } from "./usage";
import { UsageNotice, UsedBy } from "./UsedBy";

export default function ModuleList() {
  const query = useApi<{ modules: Module[] }>("/v1/modules");
  const usage = useUsage();
  return (
    <>
      <PageHeader title="Modules" description="The stored code of stages. Each changed upload is a new version." />
      <UsageNotice query={usage} />
      <Loaded query={query}>
        {({ modules }) => (
          <Table
            label="Modules"
            rows={modules}
            rowKey={(m) => m.name}
            filter={(m) => m.name}
            empty={
              <Empty title="No modules" action={<LinkButton href="/workbench">Open the workbench</LinkButton>}>
                Deploying a draft stores its modules. Only modules that you may describe are listed.
              </Empty>
            }
            columns={[
              {
                header: "Module",
                cell: (m) => (
                  <Link href={path`/modules/${m.name}`} title={m.name}>
                    {m.name}
                  </Link>
                ),
                sort: (m) => m.name,
                width: "22%",
              },
              { header: "Used by", cell: (m) => <UsedBy usage={usage.data} module={m.name} /> },
              { header: "Uploaded", cell: (m) => formatTime(m.created_at), sort: (m) => m.created_at, width: "190px" },
              { header: "Latest version", cell: (m) => m.version, numeric: true, width: "140px" },
              { header: "Size", cell: (m) => formatBytes(m.size), sort: (m) => m.size, numeric: true, width: "110px" },
            ]}
          />
        )}
      </Loaded>
    </>
  );
}
