import { NativeSelect, VisuallyHidden } from "@mantine/core";
import { useState } from "react";

import { type Column as TableColumn, DataTable, Panel, StatusBadge, UserText, visibleText } from "../../shared";
import { type Column, currentSchema, flatten, sourceOf } from "../data/columns";
import type { Schema, TableMetadata } from "../data/types";
import { Paged } from "../Paged";
import classes from "../tables.module.css";
import type { TabProps } from "./tab";

function ColumnName({ column, isIdentifier }: { column: Column; isIdentifier: boolean }) {
  const parents = column.path.slice(0, -1);
  return (
    <div className={classes.inline} style={{ paddingLeft: Math.min(parents.length, 8) * 18, minWidth: "14ch" }}>
      <span>
        {parents.length > 0 && <VisuallyHidden>{visibleText(parents.join("."))}.</VisuallyHidden>}
        <UserText text={column.name} mono />
      </span>{" "}
      {isIdentifier && <StatusBadge tone="info">Identifier</StatusBadge>}
    </div>
  );
}

export function ColumnTable({ schema }: { schema: Schema | undefined }) {
  const identifiers = new Set(schema?.["identifier-field-ids"]);
  const columns: TableColumn<Column>[] = [
    { header: "Column", cell: (column) => <ColumnName column={column} isIdentifier={identifiers.has(column.id)} /> },
    {
      header: "Type",
      cell: (column) => (
        <div className={classes.type}>
          <UserText text={column.type} mono />
        </div>
      ),
    },
    { header: "Required", cell: (column) => (column.required ? "Yes" : "No") },
    { header: "Id", cell: (column) => column.id, align: "right", wide: true },
    { header: "Description", cell: (column) => column.doc && <UserText text={column.doc} />, width: "40%" },
  ];
  return (
    <Paged label="columns" rows={flatten(schema?.fields ?? [])} size={200} resetOn={String(schema?.["schema-id"])}>
      {(rows) => (
        <DataTable label="Columns" rows={rows} rowKey={(row) => row.id} columns={columns} empty="No columns." />
      )}
    </Paged>
  );
}

function Columns({ metadata }: { metadata: TableMetadata }) {
  const [chosen, setChosen] = useState("");
  const schema = metadata.schemas.find((each) => String(each["schema-id"]) === chosen) ?? currentSchema(metadata);
  const versions = metadata.schemas.map(({ "schema-id": id }) => ({
    value: String(id),
    label: `Schema ${id}${id === metadata["current-schema-id"] ? " (current)" : ""}`,
  }));
  const choice = versions.length > 1 && (
    <NativeSelect
      aria-label="Schema version"
      size="xs"
      data={versions}
      value={String(schema?.["schema-id"])}
      onChange={(event) => setChosen(event.currentTarget.value)}
    />
  );
  return (
    <Panel title="Columns" actions={choice}>
      <ColumnTable schema={schema} />
    </Panel>
  );
}

function SortOrder({ metadata }: { metadata: TableMetadata }) {
  const order = metadata["sort-orders"]?.find((each) => each["order-id"] === metadata["default-sort-order-id"]);
  return (
    <Panel title="Sort order">
      <DataTable
        label="Sort order"
        rows={order?.fields ?? []}
        rowKey={(_, index) => index}
        empty="The table has no sort order."
        columns={[
          { header: "Column", cell: (field) => <UserText text={sourceOf(metadata, field)} mono /> },
          { header: "Transform", cell: (field) => <UserText text={field.transform} mono /> },
          { header: "Direction", cell: (field) => (/^desc/i.test(field.direction) ? "Descending" : "Ascending") },
          { header: "Nulls", cell: (field) => (/last$/i.test(field["null-order"]) ? "Last" : "First") },
        ]}
      />
    </Panel>
  );
}

export function SchemaTab({ loaded }: TabProps) {
  return (
    <>
      <Columns metadata={loaded.metadata} />
      <SortOrder metadata={loaded.metadata} />
    </>
  );
}
