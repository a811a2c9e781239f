import { Notice, Panel, UserText } from "../../shared";
import { Matches } from "./Matches";
import { TableRows } from "./TableRows";
import type { LongList } from "./useLongList";
import type { ListedTable } from "./useTableList";

const textOf = (table: ListedTable) => `${table.warehouse}/${[...table.namespace, table.name].join(".")}`;

export function TablesPanel({ list, search }: { list: LongList<ListedTable>; search: string }) {
  return (
    <Panel title="Tables">
      {list.warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          <UserText text={warning} />
        </Notice>
      ))}
      <Matches noun="table" list={list} search={search} textOf={textOf} right="s3tables:ListTables">
        {(rows) => <TableRows tables={rows} />}
      </Matches>
    </Panel>
  );
}
