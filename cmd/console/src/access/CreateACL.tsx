import { useState } from "react";
import { request, useApi, type ACLList, type Role } from "../api";
import { ErrorNotice, Field, FormDialog, plural, toast } from "../ui";
import { principalOf } from "./principal";

/** The operations of each resource type, besides describe and all. */
const operations: Record<string, string[]> = {
  topic: ["read", "write", "create", "delete", "alter", "alter_configs"],
  view: ["read", "alter", "delete", "describe_configs"],
  group: ["read", "delete"],
  queue: ["read", "alter", "delete"],
  pipeline: ["alter", "delete", "describe_configs"],
  derivation: ["alter", "delete", "describe_configs"],
  link: ["alter", "delete", "describe_configs"],
  sink: ["alter", "delete", "describe_configs"],
  source: ["alter", "delete", "describe_configs"],
  module: ["read", "alter", "delete"],
  secret: ["read", "alter", "delete"],
  transactional_id: ["write"],
  cluster: ["alter", "cluster_action"],
  security: ["alter"],
};

const rolePrefix = "role:";

export function CreateACL({ onClose }: { onClose: () => void }) {
  const roles = useApi<{ roles: Role[] }>("/v1/roles", { refresh: false });
  const [principal, setPrincipal] = useState("");
  const [permission, setPermission] = useState("allow");
  const [type, setType] = useState("topic");
  const [grant, setGrant] = useState("");
  const [name, setName] = useState("");

  const offered = roles.data?.roles.filter((role) => !type || type in role.operations) ?? [];
  const role = offered.find((role) => rolePrefix + role.name === grant);
  const named = type !== "cluster" && type !== "security";

  async function create() {
    const prefixed = named && name.length > 1 && name.endsWith("*");
    const acl = {
      principal: principalOf(principal),
      permission,
      resource_type: type,
      ...(role ? { role: role.name } : { operation: grant }),
      ...(named && { name: prefixed ? name.slice(0, -1) : name, pattern: prefixed ? "prefixed" : "literal" }),
    };
    const { acls } = await request<ACLList>("/v1/acls", { json: { acls: [acl] } });
    toast(`Saved ${plural(acls.length, "ACL")}.`);
  }

  return (
    <FormDialog title="Create ACL" action="Create" onSubmit={create} onClose={onClose}>
      <Field label="Principal" hint="A user name, Group:NAME, or * for every authenticated user">
        <input required value={principal} onChange={(e) => setPrincipal(e.target.value)} autoComplete="off" />
      </Field>
      <Field label="Permission">
        <select value={permission} onChange={(e) => setPermission(e.target.value)}>
          <option value="allow">Allow</option>
          <option value="deny">Deny</option>
        </select>
      </Field>
      <Field label="Resource type">
        <select
          value={type}
          onChange={(e) => {
            setType(e.target.value);
            setGrant("");
          }}
        >
          {Object.keys(operations).map((type) => (
            <option key={type}>{type}</option>
          ))}
          <option value="">All types of a role</option>
        </select>
      </Field>
      <Field label="Operation or role" hint={role?.description}>
        <select required value={grant} onChange={(e) => setGrant(e.target.value)}>
          <option value="">Select…</option>
          {type && (
            <optgroup label="Operations">
              {[...(operations[type] ?? []), "describe", "all"].map((operation) => (
                <option key={operation}>{operation}</option>
              ))}
            </optgroup>
          )}
          <optgroup label="Roles">
            {offered.map(({ name }) => (
              <option key={name} value={rolePrefix + name}>
                {name}
              </option>
            ))}
          </optgroup>
        </select>
      </Field>
      {named && (
        <Field label="Resource name" hint="A name, a prefix such as logs-*, or * for all names">
          <input required value={name} onChange={(e) => setName(e.target.value)} autoComplete="off" />
        </Field>
      )}
      <ErrorNotice error={roles.error} />
    </FormDialog>
  );
}
