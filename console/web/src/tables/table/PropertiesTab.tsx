import { Group } from "@mantine/core";

import { capitalize, type Column, CopyButton, DataTable, Facts, Panel, Time, UserText } from "../../shared";
import { type Kind, qualifiedName } from "../data/names";
import { currentSnapshot, idOf } from "../data/snapshots";
import { Paged } from "../Paged";
import type { TabProps } from "./tab";

export function copyable(label: string, value: string) {
  const shown = (
    <Group gap={4} wrap="nowrap">
      <UserText text={value} mono />
      <CopyButton value={value} label={label.toLowerCase()} />
    </Group>
  );
  return [label, shown] as const;
}

const COLUMNS: Column<[string, string]>[] = [
  { header: "Property", cell: ([name]) => <UserText text={name} mono />, width: "40%" },
  { header: "Value", cell: ([, value]) => <UserText text={value} mono /> },
];

export function PropertiesPanel({ kind, values }: { kind: Kind; values: Record<string, string> | null | undefined }) {
  const properties = Object.entries(values ?? {}).sort(([a], [b]) => a.localeCompare(b));
  const [title, empty] = [`${capitalize(kind)} properties`, `The ${kind} has no properties.`];
  return (
    <Panel title={title}>
      <Paged label="properties" rows={properties} size={100}>
        {(rows) => <DataTable label={title} rows={rows} rowKey={([name]) => name} columns={COLUMNS} empty={empty} />}
      </Paged>
    </Panel>
  );
}

export function PropertiesTab({ table, status, loaded }: TabProps) {
  const { metadata } = loaded;
  const current = currentSnapshot(metadata);
  const guard = loaded.built_in ? status.data?.guard : undefined;
  return (
    <>
      <Panel title="Details">
        <Facts
          items={[
            copyable("Full name", qualifiedName(table)),
            ["Catalog", loaded.built_in ? "Firn's catalog" : "Another catalog"],
            ["Format version", metadata["format-version"]],
            ["Last change", <Time ms={metadata["last-updated-ms"]} />],
            guard !== undefined && ["Guard", guard ? "On: S3 requests cannot delete or overwrite live files." : "Off"],
            current && copyable("Current snapshot", idOf(current)),
            metadata["table-uuid"] ? copyable("UUID", metadata["table-uuid"]) : null,
            copyable("Location", metadata.location),
            copyable("Metadata file", loaded.metadata_location),
          ]}
        />
      </Panel>
      <PropertiesPanel kind="table" values={metadata.properties} />
    </>
  );
}
