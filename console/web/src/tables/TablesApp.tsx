import { useMemo } from "react";

import { useQueryParams } from "../shared";
import { parseTableName } from "./data/names";
import { TableList } from "./list/TableList";
import { TablePage } from "./table/TablePage";

export default function TablesApp() {
  const params = useQueryParams();
  const name = params.get("table") ?? "";
  const table = useMemo(() => parseTableName(name), [name]);
  return table ? <TablePage key={name} table={table} tab={params.get("tab") ?? ""} /> : <TableList />;
}
