// The queries of one table. Only its status is polled. The others are repeated when the status shows a change.
import { keepPreviousData, useQuery, useQueryClient, type UseQueryResult } from "@tanstack/react-query";
import { useEffect, useRef } from "react";

import { admin, isDenied, navigate } from "../../shared";
import { loadFromCatalog } from "./catalog";
import { qualifiedName, type TableName } from "./names";
import type { JobRecord, LoadedTable, TableFiles, TableStatus } from "./types";

const IDLE_POLL_MS = 20_000;
const BUSY_POLL_MS = 2_000;
/** The status of a table of this many files costs the server about 0.05 CPU-seconds. Larger ones are polled less. */
const FILES_PER_POLL = 30_000;

export const STATUS_RIGHT = "firn:GetTable";

export function statusKey(table: TableName): string[] {
  return ["table-status", qualifiedName(table)];
}

function contentsKey(table: TableName, ...rest: string[]): string[] {
  return ["table-contents", qualifiedName(table), ...rest];
}

export function fetchStatus(table: TableName, signal: AbortSignal): Promise<TableStatus> {
  return admin.get<TableStatus>("tables/show", { table: qualifiedName(table) }, signal);
}

function pollInterval(status: TableStatus | undefined): number {
  const slowdown = Math.max(1, (status?.files?.data_files ?? 0) / FILES_PER_POLL);
  return (status?.running ? BUSY_POLL_MS : IDLE_POLL_MS) * slowdown;
}

function revisionOf(status: TableStatus): string {
  return [status.metadata_location, ...Object.values(status.jobs).map((job) => job.last?.finished_unix_ms)].join();
}

/** Use once per page. It reloads the table's other queries after a commit or a job. */
export function useTableStatus(table: TableName): UseQueryResult<TableStatus> {
  const status = useQuery({
    queryKey: statusKey(table),
    queryFn: ({ signal }) => fetchStatus(table, signal),
    staleTime: 0,
    refetchInterval: ({ state }) => !isDenied(state.error) && pollInterval(state.data),
  });
  const client = useQueryClient();
  const revision = status.data && revisionOf(status.data);
  const seen = useRef(revision);
  useEffect(() => {
    if (seen.current && seen.current !== revision) void client.invalidateQueries({ queryKey: contentsKey(table) });
    seen.current = revision;
  }, [client, revision, table]);
  return status;
}

/** Reloads all queries of the table. */
export function useReload(table: TableName): () => Promise<unknown> {
  const client = useQueryClient();
  return () =>
    Promise.all([statusKey(table), contentsKey(table)].map((queryKey) => client.invalidateQueries({ queryKey })));
}

/** Shows the page `url` after a name has changed or gone, and forgets what was loaded under the old names. */
export function useLeave(): (url: string) => void {
  const client = useQueryClient();
  return (url) => {
    const isOfCatalog = ({ queryKey: [first] }: { queryKey: readonly unknown[] }) =>
      /^(table-|admin$)/.test(String(first));
    navigate(url, { replace: true });
    client.removeQueries({ predicate: isOfCatalog });
  };
}

async function loadTable(table: TableName, signal: AbortSignal): Promise<LoadedTable> {
  try {
    return await admin.get<LoadedTable>("tables/contents", { table: qualifiedName(table), part: "metadata" }, signal);
  } catch (error) {
    if (!isDenied(error)) throw error;
    return loadFromCatalog(table, "all", signal);
  }
}

export function useTableMetadata(table: TableName): UseQueryResult<LoadedTable> {
  return useQuery({ queryKey: contentsKey(table, "metadata"), queryFn: ({ signal }) => loadTable(table, signal) });
}

export function useTableFiles(table: TableName, order = "value", filter = ""): UseQueryResult<TableFiles> {
  const query = { table: qualifiedName(table), part: "files", order, filter };
  return useQuery({
    queryKey: contentsKey(table, "files", order, filter),
    queryFn: ({ signal }) => admin.get<TableFiles>("tables/contents", query, signal),
    placeholderData: keepPreviousData,
    // The request reads all manifests, and a change of the status repeats it anyway.
    staleTime: 60_000,
    refetchOnWindowFocus: false,
  });
}

export function useTableHistory(table: TableName, enabled = true): UseQueryResult<{ history: JobRecord[] }> {
  return useQuery({
    queryKey: contentsKey(table, "history"),
    queryFn: ({ signal }) =>
      admin.get<{ history: JobRecord[] }>("tables/history", { table: qualifiedName(table) }, signal),
    enabled,
  });
}
