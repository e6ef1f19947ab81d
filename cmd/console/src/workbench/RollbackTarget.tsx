import { useQuery, type UseQueryResult } from "@tanstack/react-query";
import { errorMessage, hasStatus, path, requestText, type RollbackTarget as ServedTarget } from "../api";
import { Loading, Notice } from "../ui";
import { stageArgument } from "./command";
import { parseStages, type Stage } from "./model";

/** What a rollback activates. */
type Target = Omit<ServedTarget, "stages"> & { stages: Stage[] };

export function useRollbackTarget(topic: string, enabled: boolean): UseQueryResult<Target> {
  return useQuery({
    queryKey: ["rollback", topic],
    queryFn: async () => {
      const text = await requestText(path`/v1/topics/${topic}/pipeline/rollback`);
      return { ...(JSON.parse(text) as Target), stages: parseStages(text) };
    },
    enabled,
    gcTime: 0,
  });
}

/** Why a rollback from a pipeline version would fail. A target that cannot be read does not prevent the attempt. */
export function rollbackObstacle({ data, error }: UseQueryResult<Target>, version: number): string | undefined {
  if (hasStatus(error, 404)) return errorMessage(error);
  if (data && data.current_version !== version) return "The pipeline has changed. Cancel, and review the new version.";
  return data?.missing_modules && `Cannot roll back, because modules were deleted: ${data.missing_modules.join(", ")}.`;
}

function summaryOf({ current_version, version, stages }: Target): string {
  if (stages.length === 0) return "The pipeline is deleted. New records will be stored without any transform.";
  if (version === current_version) return "The candidate is removed. These stages stay active:";
  return `The stages of version ${version} replace those of version ${current_version}, as a new version:`;
}

export function RollbackTarget({ query, version }: { query: UseQueryResult<Target>; version: number }) {
  const { data, error } = query;
  const obstacle = rollbackObstacle(query, version);
  if (!data && !error) return <Loading />;
  return (
    <>
      {data && <p>{summaryOf(data)}</p>}
      {data && data.stages.length > 0 && (
        <ol start={0} className="wb-target" aria-label="Stages after the rollback">
          {data.stages.map((stage) => (
            <li key={stage.id}>
              <code>{stageArgument(stage)}</code>
            </li>
          ))}
        </ol>
      )}
      {obstacle ? (
        <Notice tone="danger">{obstacle}</Notice>
      ) : (
        error && <Notice tone="warning">Cannot show the target of the rollback: {errorMessage(error)}</Notice>
      )}
    </>
  );
}
