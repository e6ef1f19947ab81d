import { useApi, type Derivation, type Pipeline, type View } from "../api";
import { ResourceProblems } from "../problems/ProblemNotices";
import { AccountSummary } from "./Account";

/** The problems and the account of the pipeline, view or derivation at url. The caller reports if it cannot be read. */
export function TransformHealth({ url }: { url: string }) {
  const { data: transform } = useApi<Pipeline | View | Derivation | null>(url, { optional: true });
  if (!transform) return null;
  const kind = "output" in transform ? "derivation" : "name" in transform ? "view" : "pipeline";
  const name = "name" in transform ? transform.name : transform.topic;
  return (
    <>
      <ResourceProblems kind={kind} name={name} />
      {transform.account && (
        <div className="account-line">
          <span className="muted">Outcomes</span>
          <AccountSummary name={name} account={transform.account} />
        </div>
      )}
    </>
  );
}
