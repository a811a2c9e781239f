import { useMemo } from "react";

import { useQueryParams, WriteScope } from "../shared";
import { parseTableName } from "./data/names";
import { TableList } from "./list/TableList";
import { TablePage } from "./table/TablePage";

export default function TablesApp() {
  const params = useQueryParams();
  const name = params.get("table") ?? "";
  const table = useMemo(() => parseTableName(name), [name]);
  if (!table) return <TableList />;
  return (
    <WriteScope key={name} changes="bucket" bucket={table.warehouse}>
      <TablePage table={table} tab={params.get("tab") ?? ""} />
    </WriteScope>
  );
}
