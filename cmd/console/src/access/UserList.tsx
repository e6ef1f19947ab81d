import { Plus } from "lucide-react";
import { useState } from "react";
import { Link } from "wouter";
import { path, request, useApi, type User, type UserList as Users } from "../api";
import { Button, ConfirmDialog, Empty, formatTime, Loaded, PageHeader, Table, toast, type Column } from "../ui";
import { DialogButton, useDenied } from "./DialogButton";
import { LogModeNotice, RequiresAuthentication } from "./AuthenticationMode";
import { CreatedConnectors } from "./CreatedConnectors";
import { PasswordDialog } from "./PasswordDialog";
import { Tokens } from "./Tokens";

function UsersAndTokens() {
  const query = useApi<Users>("/v1/users");
  const readOnly = useDenied(["alter", "security"]);
  const [changing, setChanging] = useState<string>();
  const [deleting, setDeleting] = useState<string>();

  async function remove(name: string) {
    await request(path`/v1/users/${name}`, { method: "DELETE" });
    toast(`Deleted user ${name}.`);
  }

  const columns: Column<User>[] = [
    { header: "Name", cell: (u) => u.name, sort: (u) => u.name },
    { header: "Permissions", cell: (u) => <Link href={path`/acls?for=${`User:${u.name}`}`}>Show ACLs</Link> },
    { header: "Password changed", cell: (u) => formatTime(u.updated_at), sort: (u) => Date.parse(u.updated_at) },
    {
      header: "",
      numeric: true,
      width: "240px",
      cell: ({ name }) => (
        <>
          <Button small disabled={readOnly} aria-label={`Change password of ${name}`} onClick={() => setChanging(name)}>
            Change password
          </Button>{" "}
          <Button small disabled={readOnly} aria-label={`Delete user ${name}`} onClick={() => setDeleting(name)}>
            Delete
          </Button>
        </>
      ),
    },
  ];

  return (
    <>
      <PageHeader
        title="Users"
        actions={
          <DialogButton
            variant="primary"
            needs={["alter", "security"]}
            dialog={(close) => <PasswordDialog onClose={close} />}
          >
            <Plus /> Create user
          </DialogButton>
        }
      />
      <LogModeNotice />
      <Loaded query={query}>
        {({ users }) => (
          <Table
            label="Users"
            rows={users ?? []}
            columns={columns}
            rowKey={(u) => u.name}
            filter={(u) => u.name}
            maxHeight="410px"
            empty={<Empty title="No users">A user logs in with a password. Tokens work without a user.</Empty>}
          />
        )}
      </Loaded>
      <Tokens />
      {changing && <PasswordDialog user={changing} onClose={() => setChanging(undefined)} />}
      {deleting && (
        <ConfirmDialog
          title="Delete user"
          action="Delete"
          name={deleting}
          onSubmit={() => remove(deleting)}
          onClose={() => setDeleting(undefined)}
        >
          <p>This also deletes the user's tokens, ACLs and quota.</p>
          <CreatedConnectors user={deleting} />
        </ConfirmDialog>
      )}
    </>
  );
}

export default function UserList() {
  return (
    <RequiresAuthentication title="Users">
      <UsersAndTokens />
    </RequiresAuthentication>
  );
}
