import { useIdentity } from "../api";
import { Notice } from "../ui";

/** Warns that users and ACLs do not restrict access to this broker. */
export function EnforcementNotice() {
  const mode = useIdentity().data?.mode;
  if (mode === "on") return null;
  return (
    <Notice tone="warning">
      {mode === "log"
        ? "The broker logs denials but serves the requests."
        : "Authentication is off, so anyone who can reach the broker has full access."}{" "}
      To enforce credentials and ACLs, start it with <code>--auth</code>.
    </Notice>
  );
}
