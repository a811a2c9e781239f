// The first page: all warehouses, and their tables.
import { useMemo, useState } from "react";

import { listReachable, PageHeader, SearchInput, useAllowed } from "../../shared";
import type { Place } from "../data/names";
import { DroppedTables } from "./DroppedTables";
import { FirstTable } from "./FirstTable";
import { NamesPanel } from "./NamesPanel";
import { OpenByName } from "./OpenByName";
import { TablesPanel } from "./TablesPanel";
import { isEmpty, type LongList, useLongList } from "./useLongList";
import { type ListedTable, useTableList } from "./useTableList";

/** The warehouses that the user may list, and the other catalogs that have a listed table. */
function useWarehouses(tables: ListedTable[] | undefined): LongList<Place> {
  const own = useLongList(["warehouses"], async (_, signal) => ({ rows: (await listReachable(signal)).warehouses }));
  const data = useMemo(() => {
    const names = own.data && new Set([...own.data, ...(tables ?? []).map((table) => table.warehouse)]);
    return names && [...names].sort().map((warehouse) => ({ warehouse, namespace: [] }));
  }, [own.data, tables]);
  return { ...own, data };
}

export function TableList() {
  const tables = useTableList(undefined);
  const warehouses = useWarehouses(tables.data);
  const may = useAllowed({ listAll: { action: "firn:ListTables" } });
  const [search, setSearch] = useState("");
  return (
    <>
      <PageHeader
        title="Tables"
        manual="console.md#tables"
        description="Iceberg tables in Firn's catalog, and in the catalogs that it maintains."
      />
      <SearchInput name="Search tables" value={search} onChange={setSearch} maw={420} />
      {!isEmpty(warehouses) && <NamesPanel noun="warehouse" list={warehouses} search={search} />}
      <TablesPanel list={tables} search={search} />
      <DroppedTables />
      {(may.listAll === false || tables.listMore || tables.warnings.length > 0) && <OpenByName />}
      {isEmpty(tables) && <FirstTable warehouse="" />}
    </>
  );
}
