// Requests to the Iceberg REST catalog.
import { catalog, isDenied, isNotFound, segment } from "../../shared";
import type { Kind, Place, TableName } from "./names";
import { currentSnapshot, idOf } from "./snapshots";
import type { Int64, LoadedTable, LoadedView, TableMetadata } from "./types";

const LEVEL_SEPARATOR = "\x1f";

const isDots = (name: string) => name === "." || name === "..";

export function isAddressable({ namespace }: Place): boolean {
  return !isDots(namespace.join(LEVEL_SEPARATOR));
}

/** A browser resolves the segments `.` and `..`, so a request for such a name would reach another resource. */
function pathOf(...names: string[]): string {
  const dots = names.find(isDots);
  if (dots) throw new Error(`A browser cannot send the name "${dots}". Use an engine or firn.`);
  return names.map(segment).join("/");
}

function namespacePath({ warehouse, namespace }: Place, ...rest: string[]): string {
  return pathOf(warehouse, "namespaces", namespace.join(LEVEL_SEPARATOR), ...rest);
}

function entryPath(kind: Kind, entry: TableName): string {
  return namespacePath(entry, `${kind}s`, entry.name);
}

export async function loadFromCatalog(
  table: TableName,
  snapshots: "all" | "refs",
  signal: AbortSignal,
): Promise<LoadedTable> {
  const loaded = await catalog.get<{ metadata: TableMetadata; "metadata-location": string }>(
    entryPath("table", table),
    { snapshots },
    signal,
  );
  return {
    metadata: loaded.metadata,
    metadata_location: loaded["metadata-location"],
    snapshots: loaded.metadata.snapshots?.length ?? 0,
    built_in: true,
  };
}

/** Moves the branch `main`, and keeps its retention. Fails with 409 if it has moved since `metadata` was read. */
export async function setCurrentSnapshot(table: TableName, metadata: TableMetadata, snapshotId: string): Promise<void> {
  const exact = (value: Int64 | null | undefined) => (value == null ? undefined : BigInt(value));
  const main = metadata.refs?.main;
  const current = currentSnapshot(metadata);
  const uuid = metadata["table-uuid"];
  const requirements = [
    ...(uuid ? [{ type: "assert-table-uuid", uuid }] : []),
    { type: "assert-ref-snapshot-id", ref: "main", "snapshot-id": current ? BigInt(idOf(current)) : null },
  ];
  const update = {
    action: "set-snapshot-ref",
    "ref-name": "main",
    type: "branch",
    "snapshot-id": BigInt(snapshotId),
    "min-snapshots-to-keep": exact(main?.["min-snapshots-to-keep"]),
    "max-snapshot-age-ms": exact(main?.["max-snapshot-age-ms"]),
    "max-ref-age-ms": exact(main?.["max-ref-age-ms"]),
  };
  await catalog.post(entryPath("table", table), undefined, { requirements, updates: [update] });
}

/** Undefined if the user may not see the resource, or if it is gone. */
export async function ifVisible<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (isDenied(error) || isNotFound(error)) return undefined;
    throw error;
  }
}

export async function loadView(view: TableName, signal: AbortSignal): Promise<LoadedView> {
  return catalog.get<LoadedView>(entryPath("view", view), undefined, signal);
}

/** A part of a list. `next` is missing on the last page. */
export interface Page<Row, Cursor> {
  rows: Row[];
  next?: Cursor;
  /** Why rows are missing. */
  warning?: string;
}

interface ListResponse {
  namespaces?: string[][];
  identifiers?: { name: string }[];
  "next-page-token": string | null;
}

/** The namespaces directly in `parent`. The first page has an empty token. */
export async function listNamespaces(
  parent: Place,
  pageToken: string,
  signal: AbortSignal,
): Promise<Page<Place, string>> {
  const { warehouse } = parent;
  const query = { parent: parent.namespace.join(LEVEL_SEPARATOR) || undefined, pageToken };
  const page = await catalog.get<ListResponse>(pathOf(warehouse, "namespaces"), query, signal);
  const rows = (page.namespaces ?? []).map((namespace) => ({ warehouse, namespace }));
  return { rows, next: page["next-page-token"] ?? undefined };
}

export async function listEntries(
  kind: Kind,
  parent: Place,
  pageToken: string,
  signal: AbortSignal,
): Promise<Page<TableName, string>> {
  const page = await catalog.get<ListResponse>(namespacePath(parent, `${kind}s`), { pageToken }, signal);
  const rows = (page.identifiers ?? []).map(({ name }) => ({ ...parent, name }));
  return { rows, next: page["next-page-token"] ?? undefined };
}

export async function createNamespace({ warehouse, namespace }: Place): Promise<void> {
  await catalog.post(pathOf(warehouse, "namespaces"), undefined, { namespace });
}

export async function dropNamespace(scope: Place): Promise<void> {
  await catalog.delete(namespacePath(scope));
}

export async function renameEntry(kind: Kind, from: TableName, to: TableName): Promise<void> {
  const [source, destination] = [from, to].map(({ namespace, name }) => ({ namespace, name }));
  await catalog.post(pathOf(from.warehouse, `${kind}s`, "rename"), undefined, { source, destination });
}

/** The REST API drops by name. `uuid` is that of the table or view that the user saw, if it could be loaded. */
export async function dropEntry(kind: Kind, entry: TableName, uuid: string | undefined, purge = false): Promise<void> {
  if (uuid) {
    const query = kind === "table" ? { snapshots: "refs" } : undefined;
    const { metadata } = await catalog.get<{ metadata: Record<string, unknown> }>(entryPath(kind, entry), query);
    if (metadata[`${kind}-uuid`] !== uuid) throw new Error(`Another ${kind} has this name now. Nothing was dropped.`);
  }
  await catalog.delete(entryPath(kind, entry), { purgeRequested: purge || undefined });
}
