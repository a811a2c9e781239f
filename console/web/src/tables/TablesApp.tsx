import { type ReactNode, useMemo } from "react";

import { useQueryParams, WriteScope } from "../shared";
import { parseTableName, type Place, qualifiedName, splitLevels } from "./data/names";
import { ScopePage } from "./list/ScopePage";
import { TableList } from "./list/TableList";
import { TablePage } from "./table/TablePage";
import { ViewPage } from "./view/ViewPage";

/** Each place has a state of its own. */
function within(place: Place, page: ReactNode) {
  return (
    <WriteScope key={qualifiedName(place)} changes="bucket" bucket={place.warehouse}>
      {page}
    </WriteScope>
  );
}

export default function TablesApp() {
  const params = useQueryParams();
  const tab = params.get("tab") ?? "";
  const name = params.get("table") ?? "";
  const table = useMemo(() => parseTableName(name), [name]);
  if (table) return within(table, <TablePage table={table} tab={tab} />);
  const view = parseTableName(params.get("view") ?? "");
  if (view) return within(view, <ViewPage view={view} />);
  const scope = { warehouse: params.get("warehouse") ?? "", namespace: splitLevels(params.get("namespace") ?? "") };
  return scope.warehouse ? within(scope, <ScopePage scope={scope} tab={tab} />) : <TableList />;
}
