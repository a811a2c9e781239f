import { Group, NativeSelect, Text } from "@mantine/core";
import { useEffect, useMemo, useState } from "react";

import {
  EmptyState,
  href,
  Loading,
  navigate,
  Notice,
  PageHeader,
  Panel,
  plural,
  QueryState,
  SearchInput,
  useQueryParams,
  UserText,
  visibleText,
} from "../../shared";
import { Paged } from "../Paged";
import { DroppedTables } from "./DroppedTables";
import { FirstTable } from "./FirstTable";
import { OpenByName } from "./OpenByName";
import { TableRows } from "./TableRows";
import { type ListedTable, type TableListing, useTableList } from "./useTableList";

interface Scope {
  warehouse: string;
  namespace: string;
}

function show({ warehouse, namespace }: Scope): void {
  navigate(href("/tables", { warehouse: warehouse || undefined, namespace: namespace || undefined }), {
    replace: true,
  });
}

function options(all: string, names: string[]) {
  const named = [...new Set(names)].filter((name) => name !== "");
  return [{ value: "", label: all }, ...named.map((value) => ({ value, label: visibleText(value) }))];
}

/** The warehouses that any list on this page had. A list of one warehouse does not name the others. */
function useWarehouses(tables: ListedTable[] | undefined): string[] {
  const [known, setKnown] = useState<string[]>([]);
  useEffect(() => {
    if (tables) setKnown((names) => [...new Set([...names, ...tables.map((table) => table.warehouse)])].sort());
  }, [tables]);
  return known;
}

interface FiltersProps {
  scope: Scope;
  tables: ListedTable[] | undefined;
  search: string;
  onSearch: (text: string) => void;
}

function Filters({ scope, tables, search, onSearch }: FiltersProps) {
  const warehouses = useWarehouses(tables);
  const namespaces = useMemo(
    () => options("All namespaces", [...(tables ?? []).map((table) => table.namespaceText), scope.namespace]),
    [tables, scope.namespace],
  );
  return (
    <Group gap="xs">
      <SearchInput name="Search tables" value={search} onChange={onSearch} flex="3 1 220px" />
      <NativeSelect
        aria-label="Warehouse"
        data={options("All warehouses", [...warehouses, scope.warehouse])}
        value={scope.warehouse}
        onChange={(event) => show({ warehouse: event.currentTarget.value, namespace: "" })}
        flex="1 1 140px"
      />
      <NativeSelect
        aria-label="Namespace"
        data={namespaces}
        value={scope.namespace}
        onChange={(event) => show({ ...scope, namespace: event.currentTarget.value })}
        flex="1 1 140px"
      />
    </Group>
  );
}

function Matches({ listing, scope, search }: { listing: TableListing; scope: Scope; search: string }) {
  const matches = useMemo(() => {
    const words = search.toLowerCase().split(/\s+/);
    return (listing.data ?? []).filter((table) => {
      if (scope.namespace && table.namespaceText !== scope.namespace) return false;
      const text = `${table.warehouse}/${[...table.namespace, table.name].join(".")}`.toLowerCase();
      return words.every((word) => text.includes(word));
    });
  }, [listing.data, scope.namespace, search]);
  return (
    <>
      <Text size="sm" c="dimmed" role="status">
        {plural(matches.length, "table")}
      </Text>
      {matches.length > 0 && (
        <Paged label="tables" rows={matches} resetOn={JSON.stringify([scope, search])}>
          {(rows) => <TableRows tables={rows} />}
        </Paged>
      )}
      {listing.isLoadingMore && <Loading label="Looking for more tables…" />}
      {matches.length === 0 && !listing.isLoadingMore && <EmptyState title="No table matches." />}
    </>
  );
}

export function TableList() {
  const params = useQueryParams();
  const scope = { warehouse: params.get("warehouse") ?? "", namespace: params.get("namespace") ?? "" };
  const listing = useTableList(scope.warehouse);
  const [search, setSearch] = useState("");
  const isEmpty = listing.data?.length === 0 && !listing.isLoadingMore && !listing.error;
  return (
    <>
      <PageHeader
        title="Tables"
        manual="console.md#tables"
        description="Iceberg tables in Firn's catalog, and in the catalogs that it maintains."
      />
      {listing.warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          <UserText text={warning} />
        </Notice>
      ))}
      {!(isEmpty && !scope.warehouse) && (
        <Panel>
          <Filters scope={scope} tables={listing.data} search={search} onSearch={setSearch} />
          <QueryState query={listing} right="s3tables:ListNamespaces">
            {() => <Matches listing={listing} scope={scope} search={search} />}
          </QueryState>
        </Panel>
      )}
      {listing.isAdmin && <DroppedTables warehouse={scope.warehouse} />}
      {(!listing.isAdmin || listing.warnings.length > 0) && <OpenByName isAdmin={listing.isAdmin} />}
      {isEmpty && listing.isAdmin && <FirstTable warehouse={scope.warehouse} />}
    </>
  );
}
