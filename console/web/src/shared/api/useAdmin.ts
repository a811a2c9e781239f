import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { admin } from "./clients";
import { isDenied } from "./errors";
import type { Query } from "./urls";

interface Options {
  /** Milliseconds between polls. Polling pauses in a hidden tab, and stops if the user has no right. */
  refetchInterval?: number | false;
  enabled?: boolean;
}

/** A GET of the admin API, cached under the key ["admin", path, query]. */
export function useAdmin<T>(path: string, query?: Query, options: Options = {}): UseQueryResult<T> {
  return useQuery({
    queryKey: ["admin", path, query],
    queryFn: ({ signal }) => admin.get<T>(path, query, signal),
    enabled: options.enabled,
    refetchInterval: ({ state }) => !isDenied(state.error) && (options.refetchInterval ?? false),
  });
}
