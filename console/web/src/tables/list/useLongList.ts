import { useInfiniteQuery } from "@tanstack/react-query";
import { useEffect, useMemo, useState } from "react";

import type { Page } from "../data/catalog";

/** A list stops at either limit until the user asks for more. Pages can be empty, because the server filters them. */
export const ROWS_PER_ROUND = 10_000;
const PAGES_PER_ROUND = 40;

export interface LongList<Row> {
  data: Row[] | undefined;
  error: unknown;
  refetch: () => unknown;
  isLoadingMore: boolean;
  /** Set if the list has stopped at its limit. */
  listMore: (() => void) | undefined;
  warnings: string[];
}

/** Loads a list page by page, and shows the first pages while it waits for the others. The first cursor is undefined. */
export function useLongList<Row, Cursor>(
  key: unknown[],
  loadPage: (cursor: Cursor | undefined, signal: AbortSignal) => Promise<Page<Row, Cursor>>,
  enabled = true,
): LongList<Row> {
  const [limit, setLimit] = useState({ rows: ROWS_PER_ROUND, pages: PAGES_PER_ROUND });
  const firstPage: { cursor?: Cursor } = {};
  const { data, error, refetch, hasNextPage, isFetching, fetchNextPage } = useInfiniteQuery({
    queryKey: ["table-list", ...key],
    queryFn: ({ pageParam, signal }) => loadPage(pageParam.cursor, signal),
    initialPageParam: firstPage,
    getNextPageParam: ({ next }) => (next === undefined ? undefined : { cursor: next }),
    enabled,
    // A repeat would clear an error, and with it the list from another source. It also loads every page again.
    refetchOnWindowFocus: ({ state }) => !state.error && limit.rows === ROWS_PER_ROUND,
  });
  const rows = useMemo(() => data?.pages.flatMap((page) => page.rows), [data]);
  const pages = data?.pages ?? [];
  const count = rows?.length ?? 0;
  const isFull = count >= limit.rows || pages.length >= limit.pages;
  const isLoadingMore = enabled && hasNextPage && !isFull && !error;
  useEffect(() => {
    if (isLoadingMore && !isFetching) void fetchNextPage();
  }, [isLoadingMore, isFetching, fetchNextPage, data]);
  const raiseLimit = () => setLimit({ rows: count + ROWS_PER_ROUND, pages: pages.length + PAGES_PER_ROUND });
  const listMore = hasNextPage && isFull ? raiseLimit : undefined;
  return { data: rows, error, refetch, isLoadingMore, listMore, warnings: pages.flatMap((page) => page.warning ?? []) };
}

/** Whether the list is known to have no rows. */
export function isEmpty(list: LongList<unknown>): boolean {
  return list.data?.length === 0 && !list.isLoadingMore && !list.listMore && !list.error && list.warnings.length === 0;
}
