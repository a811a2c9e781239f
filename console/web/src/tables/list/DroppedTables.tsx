import { Group, TextInput } from "@mantine/core";
import { useQueryClient } from "@tanstack/react-query";
import { useState } from "react";

import {
  admin,
  type Column,
  DataTable,
  FormDialog,
  Notice,
  notify,
  Panel,
  Time,
  useAdmin,
  UserText,
} from "../../shared";
import { need, parseTableName, type Place, qualifiedName } from "../data/names";
import type { DroppedTable } from "../data/types";
import { ActionButton } from "../manage/ActionButton";
import { Paged } from "../Paged";

function UndropDialog({ dropped: { table, id }, onClose }: { dropped: DroppedTable; onClose: () => void }) {
  const former = table.slice(table.indexOf("/") + 1);
  const [name, setName] = useState(former);
  const client = useQueryClient();
  const undrop = async () => {
    await admin.post("tables/undrop", { table, id, as: name === former ? "" : name });
    notify("The table is back.");
    await client.invalidateQueries();
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title="Bring the table back?"
      submitLabel="Undrop"
      onSubmit={undrop}
      right="firn:UndropTable"
    >
      <TextInput label="Namespace and name" value={name} onChange={(event) => setName(event.currentTarget.value)} />
    </FormDialog>
  );
}

function UndropButton({ dropped, label }: { dropped: DroppedTable; label?: string }) {
  const table = parseTableName(dropped.table);
  if (!table) return null;
  return (
    <ActionButton
      needs={need("firn:UndropTable", table)}
      aria-label={label}
      size="xs"
      dialog={(close) => <UndropDialog dropped={dropped} onClose={close} />}
    >
      Undrop
    </ActionButton>
  );
}

/** The newest first. Empty if the user may not list them. */
function useDropped(scope: Place | undefined): DroppedTable[] {
  const warehouse = scope?.warehouse;
  const { data } = useAdmin<{ tables: DroppedTable[] }>("tables/dropped", { warehouse });
  return data?.tables.filter(({ table }) => !scope || table.startsWith(qualifiedName(scope))) ?? [];
}

/** The result of a drop, for as long as it can be undone. */
export function JustDropped({ scope, name }: { scope: Place; name: string }) {
  const dropped = useDropped(scope).find(({ table }) => table === qualifiedName({ ...scope, name }));
  if (!dropped || dropped.metadata_deleted) return null;
  return (
    <Notice tone="info">
      <Group justify="space-between" gap="xs">
        <span>
          The table <UserText text={name} /> is dropped. It can be brought back until{" "}
          <Time ms={dropped.until_unix_ms} />.
        </span>
        <UndropButton dropped={dropped} />
      </Group>
    </Notice>
  );
}

const COLUMNS: Column<DroppedTable>[] = [
  { header: "Table", cell: ({ table }) => <UserText text={table} /> },
  { header: "Dropped", cell: (row) => <Time ms={row.dropped_unix_ms} relative /> },
  { header: "Retention ends", cell: (row) => <Time ms={row.until_unix_ms} relative />, wide: true },
  {
    header: "Action",
    cell: (row) =>
      row.metadata_deleted ? (
        "None: its files were deleted"
      ) : (
        <UndropButton dropped={row} label={`Undrop ${row.table}`} />
      ),
  },
];

/** Shows nothing if there are none. Without a scope, it covers all warehouses. */
export function DroppedTables({ scope }: { scope?: Place }) {
  const tables = useDropped(scope);
  if (tables.length === 0) return null;
  return (
    <Panel
      title="Recently dropped"
      description="A table can be brought back for the retention of its trash, if all its files are unchanged and in its location."
    >
      <Paged label="dropped tables" rows={tables}>
        {(rows) => <DataTable label="Recently dropped" rows={rows} rowKey={({ id }) => id} columns={COLUMNS} />}
      </Paged>
    </Panel>
  );
}
