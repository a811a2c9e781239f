import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import { consoleApi } from "./clients";

export interface Reachable {
  buckets: { name: string; created_ms: number }[];
  warehouses: string[];
}

/**
 * The buckets in which the user may reach an object or a table, except for those that are merely public. It needs no
 * right to list all buckets.
 */
export function listReachable(signal: AbortSignal): Promise<Reachable> {
  return consoleApi.get<Reachable>("reachable", undefined, signal);
}

export function useReachable(enabled = true): UseQueryResult<Reachable> {
  return useQuery({ queryKey: ["reachable"], queryFn: ({ signal }) => listReachable(signal), enabled });
}
