// Asks the server what the user may do, so that pages offer nothing that is denied.
import { useQueries } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { consoleApi } from "./clients";

/** An action and its resource. Without `bucket`, the resource is the server. */
export interface Need {
  /** An "s3:", "s3tables:" or "firn:" action. */
  action: string;
  /** A bucket, a warehouse, or another catalog. */
  bucket?: string;
  /** For "s3:" actions: an object's key, or the prefix of a listing. */
  key?: string;
  /** For actions on a namespace, or with `table` on a table or view. */
  namespace?: string[];
  table?: string;
  /**
   * "some": the action on at least one key below `key`, or on one table in the namespace or warehouse. Without `bucket`,
   * a "firn:" action on anything.
   * "all": the action on every key below `key`, or on the namespace or warehouse and all its tables, as
   * firn:SetTablePolicy and firn:GrantAccess need.
   */
  within?: "some" | "all";
}

/** The server's limit for one request. */
const batchMax = 64;

let waiting: { need: Need; resolve: (allowed: boolean) => void; reject: (error: unknown) => void }[] = [];

function sendWaiting() {
  const all = waiting;
  waiting = [];
  while (all.length > 0) {
    const batch = all.splice(0, batchMax);
    consoleApi.post<{ allowed: boolean[] }>("allowed", undefined, { needs: batch.map(({ need }) => need) }).then(
      ({ allowed }) => batch.forEach(({ resolve }, index) => resolve(allowed[index] === true)),
      (error: unknown) => batch.forEach(({ reject }) => reject(error)),
    );
  }
}

/** For code outside components. The questions of one render share a request. */
export function askAllowed(need: Need): Promise<boolean> {
  if (waiting.length === 0) setTimeout(sendWaiting);
  return new Promise((resolve, reject) => waiting.push({ need, resolve, reject }));
}

/**
 * Whether the user may do each named thing, by the same decision as the request itself. A list needs all its members.
 *
 *     const may = useAllowed({
 *       upload: { action: "s3:PutObject", bucket, key: prefix, within: "some" },
 *       drop: { action: "s3tables:DeleteTable", bucket, namespace, table },
 *     });
 *     return may.drop && <DropButton />;
 *
 * A result is undefined until the server responds. If the question fails, it is true, and the request itself decides.
 * Results are cached, and the calls of all components are batched, so each row of a table can ask for itself.
 */
export function useAllowed<Name extends string>(needs: Record<Name, Need | Need[]>): Record<Name, boolean | undefined> {
  const named = Object.entries<Need | Need[]>(needs).map(([name, each]) => [name, [each].flat()] as const);
  const distinct = new Map(named.flatMap(([, list]) => list.map((need) => [JSON.stringify(need), need] as const)));
  const queries = useQueries({
    queries: [...distinct].map(([id, need]) => ({
      queryKey: ["allowed", id],
      queryFn: () => askAllowed(need).catch(() => true),
      staleTime: 30_000,
    })),
  });
  const results = new Map([...distinct.keys()].map((id, index) => [id, queries[index]?.data]));
  const decide = (list: Need[]) => {
    const each = list.map((need) => results.get(JSON.stringify(need)));
    return each.includes(undefined) ? undefined : each.every(Boolean);
  };
  return Object.fromEntries(named.map(([name, list]) => [name, decide(list)])) as Record<Name, boolean | undefined>;
}

/** Shows its children only to a user who has the right, or all of the rights. */
export function IfAllowed({ to, children }: { to: Need | Need[]; children: ReactNode }) {
  return useAllowed({ to }).to ? children : null;
}
