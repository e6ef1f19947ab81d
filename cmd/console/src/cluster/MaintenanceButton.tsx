import { DialogButton } from "../access/DialogButton";
import { path, request } from "../api";
import { CodeBlock, FormDialog, wasmill } from "../ui";

/** Starts the maintenance mode of a broker, or ends it if it is active. */
export function MaintenanceButton({ id, active = false }: { id: string; active?: boolean }) {
  const action = active ? "End maintenance" : "Start maintenance";
  const change = () => request(path`/v1/brokers/${id}`, { method: "PATCH", json: { maintenance: !active } });
  return (
    <DialogButton
      key={action} // the dialog closes if someone else changes the mode
      small
      needs={["alter", "cluster"]}
      aria-label={`${action} of broker ${id}`}
      dialog={(close) => (
        <FormDialog title={`${action} of broker ${id}`} action={action} onSubmit={change} onClose={close}>
          <p>
            {active
              ? "The broker gets its leaderships back after it has caught up."
              : "The broker keeps its replicas, but leads only where no other broker can. " +
                "Its replicas are not re-created elsewhere while it is down."}
          </p>
          <CodeBlock label="Equivalent command">
            {wasmill(`cluster maintenance ${active ? "disable" : "enable"}`, [id])}
          </CodeBlock>
        </FormDialog>
      )}
    >
      {action}
    </DialogButton>
  );
}
