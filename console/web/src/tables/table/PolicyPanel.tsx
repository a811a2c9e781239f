import { NativeSelect, SimpleGrid, Text, TextInput } from "@mantine/core";
import { useQueryClient, type UseQueryResult } from "@tanstack/react-query";
import { useState } from "react";

import {
  admin,
  type Column,
  DataTable,
  FormDialog,
  IfAllowed,
  Notice,
  notify,
  Panel,
  QueryState,
  UserText,
  WriteButton,
} from "../../shared";
import { levelOf, need, type Place, qualifiedName } from "../data/names";
import type { Policy } from "../data/types";
import { throwWithLabels } from "./labels";

interface Setting {
  name: string;
  label: string;
  help: string;
  /** A valid value. A setting without one is a switch. */
  example?: string;
  isForTablesOnly?: boolean;
  /** Applies if no policy has a value. */
  property?: [name: string, fallback: string];
}

// The server checks the values.
const SETTINGS: Setting[] = [
  { name: "managed", label: "Managed", help: "Expires snapshots by age and by count, and removes orphans." },
  { name: "compaction", label: "Automatic compaction", help: "Merges small files and applies deletes." },
  {
    name: "target_file_size",
    label: "Target file size",
    help: "The size of compacted files.",
    example: "256MiB",
    property: ["write.target-file-size-bytes", "256MiB"],
  },
  {
    name: "min_input_files",
    label: "Minimum input files",
    help: "Small files in a partition that start a compaction.",
    example: "10",
  },
  {
    name: "quiet_period",
    label: "Quiet period",
    help: "The pause after position deletes or overwrites.",
    example: "15m",
  },
  {
    name: "writer_pause",
    label: "Writer pause",
    help: "Compaction follows a commit, or waits until writers have paused this long.",
    example: "4m",
  },
  {
    name: "compaction_window",
    label: "Compaction window",
    help: "The hours of automatic compaction in UTC, or off.",
    example: "06:00-23:30",
  },
  {
    name: "cluster_by",
    label: "Cluster by",
    help: "Columns that order the rows, auto to follow the scans, or off.",
    example: "customer_id,day",
  },
  { name: "convert_deletes", label: "Convert equality deletes", help: "Turns them into position deletes." },
  { name: "expire", label: "Automatic snapshot expiry", help: "Removes old snapshots, and frees their files." },
  {
    name: "expire_older_than",
    label: "Expire snapshots after",
    help: "The age of the snapshots to expire. Switches expiry on.",
    example: "7d",
    property: ["history.expire.max-snapshot-age-ms", "5d"],
  },
  {
    name: "expire_retain_last",
    label: "Snapshots to keep",
    help: "The minimum on each branch. Switches expiry on.",
    property: ["history.expire.min-snapshots-to-keep", "1"],
    example: "10",
  },
  {
    name: "expire_max_snapshots",
    label: "Snapshot limit",
    help: "Older snapshots of a branch expire before their age, or off.",
    example: "1000",
  },
  { name: "restore_points", label: "Restore points", help: "Beyond the limit, keeps one snapshot an hour as a tag." },
  {
    name: "daily_points",
    label: "Daily points",
    help: "Expiry keeps the table's state at the end of this many days, or off.",
    example: "30",
  },
  {
    name: "monthly_points",
    label: "Monthly points",
    help: "Expiry keeps the table's state at the end of this many months, or off.",
    example: "12",
  },
  {
    name: "trash_retention",
    label: "Trash retention",
    help: "Files in the trash are deleted after this time.",
    example: "7d",
  },
  {
    name: "delete_versions",
    label: "Delete old versions",
    help: "In a versioned bucket, a file's old version is deleted with its copy in the trash.",
  },
  { name: "orphans", label: "Automatic orphan removal", help: "Removes files that no snapshot reaches." },
  {
    name: "orphans_older_than",
    label: "Remove orphans after",
    help: "The age of the orphans to remove. Switches removal on.",
    example: "3d",
  },
  { name: "cold_tier", label: "Cold tier", help: "The tier for old partitions, or off.", example: "COLD" },
  {
    name: "cold_after",
    label: "Partitions go cold after",
    help: "Counted from the end of the partition's period.",
    example: "365d",
  },
  {
    name: "exclusive_location",
    label: "Exclusive location",
    help: "The location holds only this table, so any file there can be an orphan.",
  },
  {
    name: "extra_location",
    label: "Extra location",
    help: "A folder outside the location that expiry also covers, or off.",
    example: "s3://lake/raw",
    isForTablesOnly: true,
  },
];

const SOURCES: Record<string, string> = {
  default: "Default",
  table: "This table",
  namespace: "Namespace",
  warehouse: "Warehouse",
  catalog: "Catalog",
  server: "Server",
  "table property": "Table property",
  "sort order": "Sort order",
};

function settingsOf(place: Place): Setting[] {
  return SETTINGS.filter((setting) => !setting.isForTablesOnly || place.name !== undefined);
}

/** Whether the place itself has the value. The server does not tell a namespace from those above it. */
function isOwn(place: Place, source: string | undefined): boolean {
  return (source === "catalog" ? "warehouse" : source) === levelOf(place);
}

/** The settings whose changes can make the table lose snapshots or files. */
const REMOVING = /^(managed|expire|orphans|trash_retention|delete_versions|exclusive_location|extra_location)/;

/** Fewer daily or monthly points release snapshots, and so does "off". */
function canRemove(policy: Policy, name: string, value: string): boolean {
  if (/^(daily|monthly)_points$/.test(name)) return Number(policy[name]?.value) > (Number(value) || 0);
  return REMOVING.test(name) && value !== "off";
}

interface PolicyProps {
  place: Place;
  policy: Policy;
}

function SettingInput(props: PolicyProps & { setting: Setting; value: string; onChange: (value: string) => void }) {
  const { place, setting, policy, value, onChange } = props;
  const { value: effective, source } = policy[setting.name] ?? {};
  const inherited = !isOwn(place, source) && effective ? `Inherited: ${effective}` : undefined;
  const common = {
    label: setting.label,
    description: setting.help,
    value,
    onChange: (event: { currentTarget: { value: string } }) => onChange(event.currentTarget.value),
    "data-autofocus": setting === SETTINGS[0] || undefined,
  };
  if (setting.example) return <TextInput {...common} placeholder={inherited ?? `Such as ${setting.example}`} />;
  return <NativeSelect {...common} data={[{ value: "", label: inherited ?? "Inherit" }, "on", "off"]} />;
}

function PolicyDialog({ place, policy, onClose }: PolicyProps & { onClose: () => void }) {
  const client = useQueryClient();
  const [edits, setEdits] = useState<Record<string, string>>({});
  const isNested = levelOf(place) === "namespace" && place.namespace.length > 1;
  const stored = (name: string) => (isOwn(place, policy[name]?.source) ? (policy[name]?.value ?? "") : "");
  const changes = SETTINGS.flatMap(({ name }) => {
    const text = edits[name]?.trim();
    return text === undefined || (text === stored(name) && !isNested) ? [] : [[name, text || "default"] as const];
  });
  const save = async () => {
    const { warnings = [] } = await admin
      .post<{ warnings?: string[] }>("tables/policy", { target: qualifiedName(place), ...Object.fromEntries(changes) })
      .catch(throwWithLabels(SETTINGS));
    // The places below inherit the change.
    await Promise.all([["table-status"], ["admin"]].map((queryKey) => client.invalidateQueries({ queryKey })));
    notify(["The policy is saved.", ...warnings].join(" "));
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title="Edit the maintenance policy"
      submitLabel="Save"
      onSubmit={save}
      right="firn:SetTablePolicy"
      size="xl"
      disabled={changes.length === 0}
    >
      <Text size="sm" c="dimmed">
        An empty setting is inherited. A duration needs a unit: 90s, 12h or 7d.
        {isNested && " A value may come from a namespace above. Only the settings that you edit are saved here."}
      </Text>
      <SimpleGrid cols={{ base: 1, sm: 2 }} verticalSpacing="sm">
        {settingsOf(place).map((setting) => (
          <SettingInput
            key={setting.name}
            place={place}
            setting={setting}
            policy={policy}
            value={edits[setting.name] ?? stored(setting.name)}
            onChange={(value) => setEdits({ ...edits, [setting.name]: value })}
          />
        ))}
      </SimpleGrid>
      {changes.some(([name, value]) => canRemove(policy, name, value)) && (
        <Notice tone="warning">
          Firn may remove snapshots or files soon after you save. Queries cannot read an expired snapshot.
        </Notice>
      )}
    </FormDialog>
  );
}

/** "15m" becomes "15 min", as on the other pages. */
function readable(value: string): string {
  return value.replace(/^(\d+)(\D+)$/, "$1 $2").replace(/ m$/, " min");
}

function Value({ setting: { name, property }, policy }: { setting: Setting; policy: Policy }) {
  const value = policy[name]?.value;
  if (value != null || !property)
    return <UserText text={["cold_tier", "cluster_by"].includes(name) ? (value ?? "") : readable(value ?? "–")} />;
  return (
    <>
      <code>{property[0]}</code>, or {readable(property[1])}
    </>
  );
}

function PolicyTable({ place, policy }: PolicyProps) {
  const source = ({ name }: Setting) => policy[name]?.source ?? "";
  const columns: Column<Setting>[] = [
    { header: "Setting", cell: (setting) => setting.label },
    { header: "Value", cell: (setting) => <Value setting={setting} policy={policy} /> },
    { header: "Source", cell: (setting) => SOURCES[source(setting)] ?? source(setting) },
    {
      header: "Meaning",
      cell: (setting) => (
        <Text inherit c="dimmed">
          {setting.help}
        </Text>
      ),
      wide: true,
      width: "36%",
    },
  ];
  return <DataTable label="Policy" rows={settingsOf(place)} rowKey={({ name }) => name} columns={columns} />;
}

export function PolicyPanel({ place, query }: { place: Place; query: UseQueryResult<{ policy: Policy }> }) {
  const [isEditing, setEditing] = useState(false);
  const policy = query.data?.policy;
  const edit = policy && (
    <IfAllowed to={need("firn:SetTablePolicy", place, "all")}>
      <WriteButton variant="default" size="xs" onClick={() => setEditing(true)}>
        Edit policy
      </WriteButton>
    </IfAllowed>
  );
  const level = levelOf(place);
  const description = level !== "table" && `The tables of this ${level} inherit these settings, and can override them.`;
  return (
    <Panel title="Policy" description={description} actions={edit}>
      <QueryState query={query} right="firn:GetTablePolicy">
        {(data) => <PolicyTable place={place} policy={data.policy} />}
      </QueryState>
      {isEditing && policy && <PolicyDialog place={place} policy={policy} onClose={() => setEditing(false)} />}
    </Panel>
  );
}
