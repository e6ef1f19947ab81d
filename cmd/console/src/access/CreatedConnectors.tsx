import { useApi, type ConnectorList } from "../api";
import { ErrorNotice, Notice } from "../ui";

/** Names the links, sinks and sources that halt if a user is deleted. */
export function CreatedConnectors({ user }: { user: string }) {
  const { data, error } = useApi<ConnectorList>("/v1/connectors");
  const created = data?.connectors.filter(({ creator }) => creator === `User:${user}`) ?? [];
  if (created.length === 0) return <ErrorNotice error={error} />;
  return (
    <Notice tone="warning">
      These connectors run with the user's permissions, and will halt:{" "}
      {created.map(({ kind, name }) => `${kind} ${name}`).join(", ")}. To take one over, resume it afterward.
    </Notice>
  );
}
