// Finds the tables that the user may see, through the admin API or the catalog.
import { useMemo } from "react";

import { admin, isDenied, isNotFound, listReachable } from "../../shared";
import { ifVisible, isAddressable, listEntries, listNamespaces } from "../data/catalog";
import { joinLevels, parseTableName, type Place, qualifiedName, type TableName } from "../data/names";
import type { TableListPage } from "../data/types";
import { type LongList, ROWS_PER_ROUND, useLongList } from "./useLongList";

/** The requests to the catalog that make one page of a walk. */
const STEPS_PER_PAGE = 4;

export interface ListedTable extends TableName {
  qualified: string;
  namespaceText: string;
  builtIn: boolean;
}

function listed(table: TableName, builtIn = true): ListedTable {
  return { ...table, qualified: qualifiedName(table), namespaceText: joinLevels(table.namespace), builtIn };
}

async function adminPage(scope: Place | undefined, after: string | undefined, signal: AbortSignal) {
  const page = await admin.get<TableListPage>("tables", { warehouse: scope?.warehouse, after }, signal);
  const namespace = scope && joinLevels(scope.namespace);
  const rows = page.tables.flatMap((row) => {
    const table = parseTableName(row.table);
    return table && (!namespace || joinLevels(table.namespace) === namespace) ? [listed(table, row.built_in)] : [];
  });
  return { rows, next: page.next, warning: page.error };
}

/** A listing that a walk through the catalog still has to request. */
interface Step {
  lists: "namespaces" | "tables";
  parent: Place;
  token: string;
}

const stepInto = (parent: Place, lists: Step["lists"]): Step => ({ lists, parent, token: "" });

async function takeStep(step: Step, signal: AbortSignal): Promise<{ tables: TableName[]; steps: Step[] }> {
  const rest = (token: string | undefined) => (token === undefined ? [] : [{ ...step, token }]);
  if (step.lists === "tables") {
    const { rows, next } = await listEntries("table", step.parent, step.token, signal);
    return { tables: rows, steps: rest(next) };
  }
  const { rows, next } = await listNamespaces(step.parent, step.token, signal);
  const inner = rows.filter(isAddressable).flatMap((row) => [stepInto(row, "tables"), stepInto(row, "namespaces")]);
  return { tables: [], steps: [...inner, ...rest(next)] };
}

async function firstSteps(scope: Place | undefined, signal: AbortSignal): Promise<Step[]> {
  if (scope) return [stepInto(scope, scope.namespace.length > 0 ? "tables" : "namespaces")];
  const { warehouses } = await listReachable(signal);
  return warehouses.map((warehouse) => stepInto({ warehouse, namespace: [] }, "namespaces"));
}

/** Fails if the user may not list the scope itself, and skips anything else that is denied. */
async function catalogPage(scope: Place | undefined, cursor: Step[] | undefined, signal: AbortSignal) {
  const pending = cursor ?? (await firstSteps(scope, signal));
  const take = (step: Step) => (scope && !cursor ? takeStep(step, signal) : ifVisible(takeStep(step, signal)));
  const results = await Promise.all(pending.slice(0, STEPS_PER_PAGE).map(take));
  const next = [...results.flatMap((result) => result?.steps ?? []), ...pending.slice(STEPS_PER_PAGE)];
  const rows = results.flatMap((result) => result?.tables.map((table) => listed(table)) ?? []);
  return { rows, next: next.length > 0 ? next : undefined };
}

const collator = new Intl.Collator("en", { numeric: true });

function compare(a: ListedTable, b: ListedTable): number {
  const by = (name: "warehouse" | "namespaceText" | "name") =>
    a[name] === b[name] ? 0 : collator.compare(a[name], b[name]);
  return by("warehouse") || by("namespaceText") || by("name");
}

function useCatalogList(scope: Place | undefined, enabled: boolean): LongList<ListedTable> {
  return useLongList<ListedTable, Step[]>(
    ["catalog", scope],
    (cursor, signal) => catalogPage(scope, cursor, signal),
    enabled,
  );
}

/**
 * The tables of all warehouses, of one warehouse, or directly in one namespace. Only the admin API lists a warehouse
 * without a request for each namespace, and only the catalog lists a namespace without reading its whole warehouse.
 */
export function useTableList(scope: Place | undefined): LongList<ListedTable> {
  const isNamespace = !!scope?.namespace.length;
  const inNamespace = useCatalogList(scope, isNamespace);
  // Firn's catalog does not know the namespaces of other catalogs.
  const needsAdmin = !isNamespace || isDenied(inNamespace.error) || isNotFound(inNamespace.error);
  const fromAdmin = useLongList<ListedTable, string>(
    ["admin", scope],
    (after, signal) => adminPage(scope, after, signal),
    needsAdmin,
  );
  // The admin API filters all tables, so it can reach the limit before it finds a team's. The catalog goes straight there.
  const found = fromAdmin.data?.length ?? 0;
  const isSparse = !!fromAdmin.listMore && found < ROWS_PER_ROUND;
  const walked = useCatalogList(scope, !isNamespace && (isDenied(fromAdmin.error) || isSparse));
  const isWalked = !isNamespace && (isDenied(fromAdmin.error) || (isSparse && (walked.data?.length ?? 0) > found));
  const list = isWalked ? walked : needsAdmin ? fromAdmin : inNamespace;
  const data = useMemo(() => list.data && [...list.data].sort(compare), [list.data]);
  const isWalking = isSparse && !isNamespace && (walked.isLoadingMore || !(walked.data ?? walked.error));
  return { ...list, data, isLoadingMore: list.isLoadingMore || isWalking };
}
