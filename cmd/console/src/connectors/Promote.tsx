import { ArrowUpFromLine } from "lucide-react";
import { useState } from "react";
import { DialogButton } from "../access/DialogButton";
import { request, type LinkPromoted } from "../api";
import { Checkbox, ConfirmDialog, Dialog, Field, Notice } from "../ui";
import { LinkedPartitions } from "./LinkDetails";
import { connectorURL } from "./summary";
import type { LinkConnector } from "./types";

interface Props {
  link: LinkConnector;
  onPromoted: (result: LinkPromoted) => void;
  onClose: () => void;
}

function PromoteDialog({ link, onPromoted, onClose }: Props) {
  const [topic, setTopic] = useState("");
  const [force, setForce] = useState(false);
  async function promote() {
    const json = { topics: topic ? [topic] : undefined, force };
    onPromoted(await request<LinkPromoted>(`${connectorURL(link)}/promote`, { json }));
  }
  return (
    <ConfirmDialog title="Promote link" action="Promote" name={link.name} onSubmit={promote} onClose={onClose}>
      <p>
        Promoted topics become writable, and are never copied again. Stop their producers at the source first, and wait
        until the lag is zero.
      </p>
      <Field label="Topics">
        <select value={topic} onChange={(e) => setTopic(e.target.value)}>
          <option value="">All, and pause the link</option>
          {link.status?.topics?.map(({ name }) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </Field>
      <Checkbox
        label="Force, even if the source is unreachable or has more records"
        checked={force}
        onChange={(e) => setForce(e.target.checked)}
      />
      {force && <Notice tone="warning">Records that are not copied yet will be missing from this cluster.</Notice>}
    </ConfirmDialog>
  );
}

/** Shows the result until the user closes it, because the broker reports missing records only once. */
export function PromoteButton({ link }: { link: LinkConnector }) {
  const [result, setResult] = useState<LinkPromoted>();
  return (
    <>
      <DialogButton
        needs={["alter", "link", link.name]}
        disabled={!link.status?.topics?.length}
        dialog={(close) => <PromoteDialog link={link} onPromoted={setResult} onClose={close} />}
      >
        <ArrowUpFromLine /> Promote
      </DialogButton>
      {result && (
        <Dialog wide title="Promoted topics" onClose={() => setResult(undefined)}>
          {result.complete ? (
            <Notice tone="success">The source confirmed that the copy had reached its end.</Notice>
          ) : (
            <Notice tone="danger">Records may be missing, from each partition's next offset on.</Notice>
          )}
          {result.warnings?.map((warning, n) => (
            <Notice key={n} tone="warning">
              {warning}
            </Notice>
          ))}
          <LinkedPartitions label="Promoted partitions" topics={result.topics ?? []} />
        </Dialog>
      )}
    </>
  );
}
