import { useState } from "react";
import { expectUnchanged, path, request, type UserList } from "../api";
import { Field, FormDialog, toast } from "../ui";
import { SuperuserNotice, useSuperuser } from "./SuperuserNotice";

/** Creates a user, or changes the password of the given one. */
export function PasswordDialog({ user, onClose }: { user?: string; onClose: () => void }) {
  const [name, setName] = useState(user ?? "");
  const superuser = useSuperuser(name && `User:${name}`);
  const [password, setPassword] = useState("");
  const [repeated, setRepeated] = useState("");

  async function save() {
    if (password !== repeated) throw new Error("The passwords do not match.");
    // PUT would replace the password of an existing user, and bring a deleted one back.
    const exists = (await request<UserList>("/v1/users")).users?.some((other) => other.name === name) ?? false;
    if (user) expectUnchanged(`User ${user}`, true, exists);
    else if (exists) throw new Error(`User ${name} already exists.`);
    await request(path`/v1/users/${name}`, { method: "PUT", json: { password } });
    toast(user ? `Changed the password of ${name}.` : `Created user ${name}.`);
  }

  return (
    <FormDialog
      title={user ? `Change the password of ${user}` : "Create user"}
      action={user ? "Save" : "Create"}
      onSubmit={save}
      onClose={onClose}
    >
      {user ? (
        <p>This also revokes the user's login tokens.</p>
      ) : (
        <Field
          label="Name"
          hint={superuser ? undefined : "A user has the permissions that ACLs grant to its name or to *."}
        >
          <input required value={name} onChange={(e) => setName(e.target.value)} autoComplete="off" />
        </Field>
      )}
      {superuser && <SuperuserNotice principal={`User:${name}`} />}
      <Field label="New password" hint="At least 8 characters">
        <input
          required
          type="password"
          value={password}
          onChange={(e) => setPassword(e.target.value)}
          autoComplete="new-password"
        />
      </Field>
      <Field label="Repeat password">
        <input
          required
          type="password"
          value={repeated}
          onChange={(e) => setRepeated(e.target.value)}
          autoComplete="new-password"
        />
      </Field>
    </FormDialog>
  );
}
