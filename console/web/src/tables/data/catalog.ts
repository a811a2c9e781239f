// Reads tables through the Iceberg REST catalog, for users without rights to the admin API.
import { catalog, isDenied, isNotFound, segment } from "../../shared";
import type { TableName } from "./names";
import type { LoadedTable, TableMetadata } from "./types";

const LEVEL_SEPARATOR = "\x1f";

function tablesPath(warehouse: string, namespace: string[]): string {
  return `${segment(warehouse)}/namespaces/${segment(namespace.join(LEVEL_SEPARATOR))}/tables`;
}

export async function loadFromCatalog(
  table: TableName,
  snapshots: "all" | "refs",
  signal: AbortSignal,
): Promise<LoadedTable> {
  const path = `${tablesPath(table.warehouse, table.namespace)}/${segment(table.name)}`;
  const loaded = await catalog.get<{ metadata: TableMetadata; "metadata-location": string }>(
    path,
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

/** Undefined if the user may not see the resource, or if it is gone. */
export async function ifVisible<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (isDenied(error) || isNotFound(error)) return undefined;
    throw error;
  }
}

async function listNamespaces(warehouse: string, parent: string[], signal: AbortSignal): Promise<string[][]> {
  const query = { parent: parent.join(LEVEL_SEPARATOR) || undefined };
  return (await catalog.get<{ namespaces: string[][] }>(`${segment(warehouse)}/namespaces`, query, signal)).namespaces;
}

/** The tables of the namespaces that the user may list. Fails if the user may not list the warehouse. */
export async function listFromCatalog(warehouse: string, signal: AbortSignal): Promise<TableName[]> {
  const tables: TableName[] = [];
  const pending = await listNamespaces(warehouse, [], signal);
  for (let namespace = pending.pop(); namespace; namespace = pending.pop()) {
    const [children, listed] = await Promise.all([
      ifVisible(listNamespaces(warehouse, namespace, signal)),
      ifVisible(catalog.get<{ identifiers: { name: string }[] }>(tablesPath(warehouse, namespace), undefined, signal)),
    ]);
    for (const child of children ?? []) pending.push(child);
    for (const { name } of listed?.identifiers ?? []) tables.push({ warehouse, namespace, name });
  }
  return tables;
}
