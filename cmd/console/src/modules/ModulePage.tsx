import { useQuery } from "@tanstack/react-query";
import { Code, Trash2 } from "lucide-react";
import { useLocation } from "wouter";
import { DialogButton } from "../access/DialogButton";
import { path, request, useApi, type Module } from "../api";
import {
  CodeBlock,
  ConfirmDialog,
  CopyButton,
  Dialog,
  ErrorNotice,
  formatBytes,
  formatTime,
  Loaded,
  Loading,
  PageHeader,
  Table,
  toast,
  useParam,
} from "../ui";
import { fetchScript, languageOf } from "../workbench/script";
import { useUsage } from "./usage";
import { UsageNotice, UsedBy } from "./UsedBy";

function SourceDialog({ module: { name, version, sha256 }, onClose }: { module: Module; onClose: () => void }) {
  const { data, error } = useQuery({
    queryKey: ["script", sha256],
    queryFn: () => fetchScript(name, version),
    gcTime: 0,
  });
  return (
    <Dialog wide title={`Source of ${name}@${version}`} onClose={onClose}>
      <ErrorNotice error={error} />
      {data === undefined ? (
        !error && <Loading />
      ) : (
        <CodeBlock label={`${languageOf(data).title} source`}>{data.script}</CodeBlock>
      )}
    </Dialog>
  );
}

function Actions({ module, only }: { module: Module; only: boolean }) {
  const [, navigate] = useLocation();
  const { name, version } = module;
  const reference = `${name}@${version}`;
  async function remove() {
    await request(path`/v1/modules/${name}`, { method: "DELETE", query: { version } });
    toast(`Deleted ${reference}.`);
    if (only) navigate("/modules");
  }
  return (
    <>
      <DialogButton
        small
        variant="ghost"
        aria-label={`Show the source of ${reference}`}
        needs={["read", "module", name]}
        dialog={(close) => <SourceDialog module={module} onClose={close} />}
      >
        <Code /> Source
      </DialogButton>
      <DialogButton
        small
        variant="ghost"
        aria-label={`Delete ${reference}`}
        needs={["delete", "module", name]}
        dialog={(close) => (
          <ConfirmDialog
            title="Delete module version"
            action="Delete"
            name={reference}
            onSubmit={remove}
            onClose={close}
          >
            <p>A version that is in use cannot be deleted. A pipeline cannot be rolled back to a deleted version.</p>
          </ConfirmDialog>
        )}
      >
        <Trash2 />
      </DialogButton>
    </>
  );
}

export default function ModulePage() {
  const name = useParam("module");
  const query = useApi<{ versions: Module[] }>(path`/v1/modules/${name}/versions`);
  const usage = useUsage();
  return (
    <>
      <PageHeader title={name} crumbs={[{ label: "Modules", href: "/modules" }]} />
      <UsageNotice query={usage} />
      <Loaded query={query}>
        {({ versions }) => (
          <Table
            label="Versions"
            rows={versions.toReversed()}
            rowKey={(m) => m.version}
            columns={[
              { header: "Version", cell: (m) => m.version, width: "90px" },
              { header: "Used by", cell: (m) => <UsedBy usage={usage.data} module={name} version={m.version} /> },
              { header: "Uploaded", cell: (m) => formatTime(m.created_at), width: "180px" },
              {
                header: "SHA-256",
                cell: (m) => (
                  <div className="row">
                    <code title={m.sha256}>{m.sha256.slice(0, 12)}</code>
                    <CopyButton text={m.sha256} label={`Copy the SHA-256 of version ${m.version}`} />
                  </div>
                ),
                width: "180px",
              },
              { header: "ABI", cell: (m) => m.abi, width: "130px" },
              { header: "Size", cell: (m) => formatBytes(m.size), numeric: true, width: "100px" },
              {
                header: "",
                cell: (m) => <Actions module={m} only={versions.length === 1} />,
                numeric: true,
                width: "160px",
              },
            ]}
          />
        )}
      </Loaded>
    </>
  );
}
