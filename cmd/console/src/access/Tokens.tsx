import { Plus } from "lucide-react";
import { useState } from "react";
import { path, request, useApi, type Identity, type Token, type TokenList } from "../api";
import {
  Badge,
  Button,
  CodeBlock,
  ConfirmDialog,
  Dialog,
  Field,
  FormDialog,
  formatTime,
  Loaded,
  Notice,
  Table,
  toast,
  type Column,
} from "../ui";
import { DialogButton } from "./DialogButton";
import { principalOf } from "./principal";

const day = 86_400_000;

function CreateToken({ onCreated, onClose }: { onCreated: (token: Token) => void; onClose: () => void }) {
  const [user, setUser] = useState("");
  const [description, setDescription] = useState("");
  const [days, setDays] = useState("30");
  async function create() {
    const json = { principal: principalOf(user), description, expires_in_ms: Number(days) * day };
    onCreated(await request<Token>("/v1/tokens", { json }));
  }
  return (
    <FormDialog title="Create token" action="Create" onSubmit={create} onClose={onClose}>
      <Field label="Principal" hint="A user name. The user does not need a password.">
        <input required value={user} onChange={(e) => setUser(e.target.value)} autoComplete="off" />
      </Field>
      <Field label="Description">
        <input value={description} onChange={(e) => setDescription(e.target.value)} />
      </Field>
      <Field label="Expires after">
        <select value={days} onChange={(e) => setDays(e.target.value)}>
          <option value="1">1 day</option>
          <option value="30">30 days</option>
          <option value="365">1 year</option>
          <option value="0">Never</option>
        </select>
      </Field>
    </FormDialog>
  );
}

export function Tokens() {
  const query = useApi<TokenList>("/v1/tokens");
  const own = useApi<Identity>("/v1/auth/whoami", { refresh: false }).data?.token_id;
  const [created, setCreated] = useState<Token>();
  const [revoking, setRevoking] = useState<Token>();

  async function revoke({ id }: Token) {
    await request(path`/v1/tokens/${id}`, { method: "DELETE" });
    toast(`Revoked token ${id}.`);
  }

  const columns: Column<Token>[] = [
    {
      header: "Id",
      cell: (t) => (
        <>
          <span className="mono">{t.id}</span> {t.id === own && <Badge tone="accent">This session</Badge>}
        </>
      ),
      width: "280px",
    },
    { header: "Principal", cell: (t) => t.principal, sort: (t) => t.principal },
    { header: "Description", cell: (t) => <span title={t.description}>{t.description}</span> },
    { header: "Created", cell: (t) => formatTime(t.created_at), sort: (t) => Date.parse(t.created_at), width: "175px" },
    { header: "Expires", cell: (t) => (t.expires_at ? formatTime(t.expires_at) : "Never"), width: "175px" },
    {
      header: "",
      numeric: true,
      width: "100px",
      cell: (t) => (
        <Button small aria-label={`Revoke token ${t.id}`} onClick={() => setRevoking(t)}>
          Revoke
        </Button>
      ),
    },
  ];

  return (
    <>
      <div className="row spread">
        <h2>Tokens</h2>
        <DialogButton
          needs={["alter", "security"]}
          dialog={(close) => <CreateToken onCreated={setCreated} onClose={close} />}
        >
          <Plus /> Create token
        </DialogButton>
      </div>
      <Loaded query={query}>
        {({ tokens }) => (
          <Table
            label="Tokens"
            rows={tokens ?? []}
            columns={columns}
            rowKey={(t) => t.id}
            filter={(t) => `${t.id} ${t.principal} ${t.description ?? ""}`}
            filterParam="token"
          />
        )}
      </Loaded>
      {created && (
        <Dialog title={`Token for ${created.principal}`} onClose={() => setCreated(undefined)}>
          <Notice tone="warning">Copy the token now. It cannot be shown again.</Notice>
          <CodeBlock label="New token">{created.token ?? ""}</CodeBlock>
        </Dialog>
      )}
      {revoking && (
        <ConfirmDialog
          title={`Revoke token ${revoking.id}`}
          action="Revoke"
          name={revoking.principal}
          onSubmit={() => revoke(revoking)}
          onClose={() => setRevoking(undefined)}
        >
          <p>Clients that use this token lose access within seconds.</p>
          {revoking.id === own && <Notice tone="warning">This session uses the token. You will be logged out.</Notice>}
        </ConfirmDialog>
      )}
    </>
  );
}
