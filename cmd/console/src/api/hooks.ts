import { QueryCache, QueryClient, useMutation, useQuery, type UseQueryResult } from "@tanstack/react-query";
import { WasmillError } from "@wasmill/client";
import { stringifyJSON } from "./json";
import { hasStatus, isUnreachable, request, requestTimeout, type RequestOptions } from "./request";
import type { Identity } from "./types.gen";

const whoami = "/v1/auth/whoami";

export const queryClient: QueryClient = new QueryClient({
  defaultOptions: {
    // A broker on this machine is reachable even if the browser is offline.
    queries: {
      networkMode: "always",
      retry: (failures, error) => failures < 2 && error instanceof WasmillError && error.retriable && error.status > 0,
      retryDelay: 500,
    },
    mutations: { networkMode: "always" },
  },
  queryCache: new QueryCache({
    // The identity query decides whether to show the login form or the disconnected banner.
    onError: (error, { queryKey }) => {
      if (queryKey[0] !== whoami && (hasStatus(error, 401) || isUnreachable(error))) {
        void queryClient.refetchQueries({ queryKey: [whoami] }, { cancelRefetch: false });
      }
    },
  }),
});

export interface QueryOptions extends Pick<RequestOptions, "query" | "headers"> {
  /** The polling interval in milliseconds, or false. The default is 5,000. */
  refresh?: number | false;
  enabled?: boolean;
  /** Yields null instead of an error if the resource does not exist. */
  optional?: boolean;
}

/** Polls a GET endpoint while the component is mounted and the tab is visible. */
export function useApi<T>(url: string, options: QueryOptions = {}): UseQueryResult<T> {
  const { query, headers, refresh = 5000, enabled = true, optional = false } = options;
  return useQuery({
    queryKey: [url, stringifyJSON({ query, headers, optional })],
    queryFn: async ({ signal }) => {
      try {
        const limited = AbortSignal.any([signal, AbortSignal.timeout(url === whoami ? 10_000 : requestTimeout)]);
        return await request<T>(url, { query, headers, signal: limited });
      } catch (error) {
        if (optional && hasStatus(error, 404)) return null as T;
        throw error;
      }
    },
    // Polling with rejected credentials would use up the broker's limit on failed logins.
    refetchInterval: ({ state }) => !hasStatus(state.error, 401) && refresh,
    enabled,
  });
}

/** A change that is never retried. Afterwards all queries are refreshed, because a failed change may be partial. */
export function useAction<Input = void, Result = unknown>(
  run: (input: Input) => Promise<Result>,
  onSuccess?: (result: Result, input: Input) => void,
) {
  return useMutation({
    mutationFn: (input: Input) => run(input),
    onSuccess: (result, input) => onSuccess?.(result, input),
    onSettled: () => void queryClient.invalidateQueries(),
  });
}

export function useIdentity(): UseQueryResult<Identity> {
  return useApi<Identity>(whoami, { refresh: 3000 });
}
