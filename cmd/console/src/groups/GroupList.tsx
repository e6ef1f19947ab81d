import { useApi, type Group } from "../api";
import { IncompleteNotice } from "../cluster/IncompleteNotice";
import { Command, Empty, Loaded, PageHeader, Table } from "../ui";
import { columns } from "./columns";

export default function GroupList() {
  const query = useApi<{ groups: Group[] }>("/v1/groups");
  return (
    <>
      <PageHeader
        title="Consumer groups"
        description="Lag is the distance from the committed offset to the high watermark, including offset gaps."
      />
      <IncompleteNotice />
      <Loaded query={query}>
        {({ groups }) => (
          <Table
            label="Groups"
            rows={groups}
            columns={columns}
            rowKey={(g) => g.group}
            filter={(g) => g.group}
            empty={
              <Empty title="No consumer groups">
                A group appears when a consumer joins it, as with <Command>consume TOPIC --group NAME</Command>. Only
                groups that you may describe are listed.
              </Empty>
            }
          />
        )}
      </Loaded>
    </>
  );
}
