import { useQuery } from "@tanstack/react-query";

import { type Need, useAllowed } from "../../shared";
import { bucketsQuery, type Entry, entryId } from "../api/listing";

/** One request's worth of questions. */
const BUCKETS_ASKED_MAX = 64;

export interface EntryRights {
  mayRead: (entry: Entry) => boolean;
  mayDelete: (entry: Entry) => boolean;
}

/** Asks about single entries only if the right covers a part of the keys below the prefix. */
function useRight(action: string, bucket: string, prefix: string, entries: Entry[]): (entry: Entry) => boolean {
  const below = { action, bucket, key: prefix };
  const { all, some } = useAllowed({ all: { ...below, within: "all" }, some: { ...below, within: "some" } });
  const needOf = ({ kind, key }: Entry): Need => ({
    action,
    bucket,
    key,
    within: kind === "folder" ? "some" : undefined,
  });
  const asked = all === false && some ? entries : [];
  const each = useAllowed(Object.fromEntries(asked.map((entry) => [entryId(entry), needOf(entry)])));
  return (entry) => all === true || each[entryId(entry)] === true;
}

/** The rights to entries whose keys begin with `prefix`. A folder has a right if a key below it may have it. */
export function useEntryRights(bucket: string, prefix: string, versions: boolean, entries: Entry[]): EntryRights {
  const suffix = versions ? "Version" : "";
  return {
    mayRead: useRight(`s3:GetObject${suffix}`, bucket, prefix, entries),
    mayDelete: useRight(`s3:DeleteObject${suffix}`, bucket, prefix, entries),
  };
}

export function writeNeed(bucket: string, prefix = ""): Need {
  return { action: "s3:PutObject", bucket, key: prefix, within: "some" };
}

/** Whether a copy has any possible destination, in this bucket or in another. */
export function useHasDestination(bucket: string): boolean {
  const { here } = useAllowed({ here: writeNeed(bucket) });
  const others = useQuery({ ...bucketsQuery, enabled: here === false }).data?.buckets ?? [];
  const asked = here === false ? others.slice(0, BUCKETS_ASKED_MAX) : [];
  const each = useAllowed(Object.fromEntries(asked.map(({ name }) => [name, writeNeed(name)])));
  return here === true || Object.values(each).includes(true);
}
