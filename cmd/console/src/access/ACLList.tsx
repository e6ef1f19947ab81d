import { Plus } from "lucide-react";
import { useState } from "react";
import { request, useApi, type ACL as RequestedACL } from "../api";
import {
  Badge,
  Button,
  ConfirmDialog,
  Empty,
  Loaded,
  Notice,
  PageHeader,
  Table,
  toast,
  useSearchParam,
  type Column,
} from "../ui";
import { CreateACL } from "./CreateACL";
import { DialogButton, useDenied } from "./DialogButton";
import { LogModeNotice, RequiresAuthentication } from "./AuthenticationMode";
import { SuperuserNotice, useSuperuser } from "./SuperuserNotice";

/** The broker lists ACLs with their roles expanded and their defaults filled in. */
type ACL = Required<Omit<RequestedACL, "role">>;

const resourceName = (acl: ACL) => (acl.pattern === "prefixed" ? `${acl.name}*` : acl.name);

const describe = (acl: ACL) =>
  `${acl.principal} ${acl.permission} ${acl.operation} on ${acl.resource_type} ${resourceName(acl)}`;

function ACLs() {
  const [principal, setPrincipal] = useSearchParam("for");
  const superuser = useSuperuser(principal);
  const query = useApi<{ acls: ACL[] }>("/v1/acls", { query: { applies_to: principal || undefined } });
  const readOnly = useDenied(["alter", "security"]);
  const [deleting, setDeleting] = useState<ACL>();

  async function remove(acl: ACL) {
    await request("/v1/acls/delete", { json: { acls: [acl] } });
    toast("Deleted the ACL.");
  }

  const columns: Column<ACL>[] = [
    { header: "Principal", cell: (a) => <span title={a.principal}>{a.principal}</span>, sort: (a) => a.principal },
    {
      header: "Permission",
      cell: (a) => <Badge tone={a.permission === "deny" ? "danger" : "success"}>{a.permission}</Badge>,
      sort: (a) => a.permission,
      width: "130px",
    },
    { header: "Operation", cell: (a) => a.operation, sort: (a) => a.operation, width: "160px" },
    { header: "Resource type", cell: (a) => a.resource_type, sort: (a) => a.resource_type, width: "160px" },
    {
      header: "Resource name",
      cell: (a) => (
        <span className="mono" title={a.name}>
          {resourceName(a)}
        </span>
      ),
      sort: resourceName,
    },
    {
      header: "",
      numeric: true,
      width: "100px",
      cell: (a) => (
        <Button small disabled={readOnly} aria-label={`Delete ${describe(a)}`} onClick={() => setDeleting(a)}>
          Delete
        </Button>
      ),
    },
  ];

  return (
    <>
      <PageHeader
        title="ACLs"
        description="A request needs an ACL that allows it. A denial overrides any grant."
        actions={
          <DialogButton
            variant="primary"
            needs={["alter", "security"]}
            dialog={(close) => <CreateACL onClose={close} />}
          >
            <Plus /> Create ACL
          </DialogButton>
        }
      />
      <LogModeNotice />
      {principal && (
        <Notice>
          These ACLs apply to {principal}. Those of the groups in its credentials apply too.{" "}
          <Button small onClick={() => setPrincipal("")}>
            Show all ACLs
          </Button>
        </Notice>
      )}
      {superuser && <SuperuserNotice principal={principal} />}
      <Loaded query={query}>
        {({ acls }) => (
          <Table
            label="ACLs"
            rows={acls}
            columns={columns}
            rowKey={(a) => JSON.stringify(a)}
            filter={describe}
            empty={
              <Empty title="No ACLs">{!principal && "With authentication on, only the superuser has access."}</Empty>
            }
          />
        )}
      </Loaded>
      {deleting && (
        <ConfirmDialog
          title="Delete ACL"
          action="Delete"
          name={deleting.principal}
          onSubmit={() => remove(deleting)}
          onClose={() => setDeleting(undefined)}
        >
          <p className="mono">{describe(deleting)}</p>
          {deleting.permission === "deny" && <p>Deleting a denial can give the principal access.</p>}
        </ConfirmDialog>
      )}
    </>
  );
}

export default function ACLList() {
  return (
    <RequiresAuthentication title="ACLs">
      <ACLs />
    </RequiresAuthentication>
  );
}
