import { Link } from "wouter";
import { errorMessage, useApi, type Group } from "../api";
import { Notice, plural, Table } from "../ui";
import { columns } from "./columns";

const maxListed = 5;

/** The groups that are furthest behind, of those that the user may describe. Renders nothing if none lags. */
export function LaggingGroups() {
  const { data, error } = useApi<{ groups: Group[] }>("/v1/groups");
  if (error && !data) return <Notice tone="neutral">Groups could not be checked: {errorMessage(error)}</Notice>;
  const lagging = (data?.groups ?? []).filter(({ lag }) => lag > 0).sort((a, b) => Number(b.lag) - Number(a.lag));
  if (lagging.length === 0) return null;
  return (
    <>
      <div className="row spread">
        <h2>Lagging groups</h2>
        {lagging.length > maxListed && (
          <Link className="small" href="/groups">
            {plural(lagging.length - maxListed, "more lagging group")}
          </Link>
        )}
      </div>
      <Table label="Lagging groups" rows={lagging.slice(0, maxListed)} columns={columns} rowKey={(g) => g.group} />
    </>
  );
}
