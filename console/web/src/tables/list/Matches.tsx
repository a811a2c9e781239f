import { Button, Group, Text } from "@mantine/core";
import { type ReactNode, useMemo } from "react";

import { Loading, plural, QueryState } from "../../shared";
import { Paged } from "../Paged";
import type { LongList } from "./useLongList";

interface MatchesProps<Row> {
  /** What a row is, in the singular. */
  noun: string;
  list: LongList<Row>;
  search: string;
  /** The text that is searched. It must be the same function in each render. */
  textOf: (row: Row) => string;
  size?: number;
  /** The action that the list needs. */
  right: string;
  children: (rows: Row[]) => ReactNode;
}

/** The rows of a list that have every word of the search, a page at a time. */
export function Matches<Row>({ noun, list, search, textOf, size, right, children }: MatchesProps<Row>) {
  const matches = useMemo(() => {
    const words = search.toLowerCase().split(/\s+/);
    return (list.data ?? []).filter((row) => words.every((word) => textOf(row).toLowerCase().includes(word)));
  }, [list.data, search, textOf]);
  const content = (all: Row[]) => (
    <>
      <Group gap="xs">
        <Text size="sm" c="dimmed" role="status">
          {search && matches.length === 0 ? `No ${noun} matches.` : plural(matches.length, noun)}
          {list.listMore && ` · The list and the search stop after ${plural(all.length, noun)}.`}
        </Text>
        {list.listMore && (
          <Button variant="default" size="compact-xs" onClick={list.listMore}>
            List more {noun}s
          </Button>
        )}
      </Group>
      {matches.length > 0 && (
        <Paged label={`${noun}s`} rows={matches} size={size} resetOn={search}>
          {children}
        </Paged>
      )}
      {list.isLoadingMore && <Loading label={`Looking for more ${noun}s…`} />}
    </>
  );
  return (
    <QueryState query={list} right={right}>
      {content}
    </QueryState>
  );
}
