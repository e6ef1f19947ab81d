import { useApi, type Derivation } from "../api";
import { row, TransformTable } from "../topics/TransformTable";
import { Empty, LinkButton, Loaded, PageHeader } from "../ui";

export default function DerivationList() {
  const query = useApi<{ derivations: Derivation[] }>("/v1/derivations");
  return (
    <>
      <PageHeader
        title="Derivations"
        description="A derivation continuously transforms the records of one or more topics into other topics."
      />
      <Loaded query={query}>
        {({ derivations }) => (
          <TransformTable
            derivations
            rows={derivations.map((d) => row("derivation", d.name, d))}
            empty={
              <Empty title="No derivations" action={<LinkButton href="/workbench">Open the workbench</LinkButton>}>
                Only derivations that you may describe are listed.
              </Empty>
            }
          />
        )}
      </Loaded>
    </>
  );
}
