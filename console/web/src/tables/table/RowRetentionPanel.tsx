// Sets a table's row retention, after a preview of the rows that it removes.
import { Group, Text, TextInput } from "@mantine/core";
import { useState } from "react";

import {
  admin,
  type Column,
  ConfirmDialog,
  DataTable,
  formatCount,
  FormDialog,
  IfAllowed,
  Notice,
  notify,
  Panel,
  Time,
  UserText,
  WriteButton,
} from "../../shared";
import { need, qualifiedName, type TableName } from "../data/names";
import { useReload } from "../data/queries";
import type { Policy, RetentionPreview } from "../data/types";
import { JobResult } from "./JobResult";
import { throwWithLabels } from "./labels";

interface Props {
  table: TableName;
  policy: Policy;
}

const FIELDS = [
  { name: "retain_rows", label: "Keep rows for", description: "A duration with a unit, such as 400d." },
  { name: "retain_by", label: "Time column", description: "Optional if only one time column partitions the table." },
] as const;

const PERIOD_COLUMNS: Column<RetentionPreview["retention"]["periods"][number]>[] = [
  {
    header: "Partitions that ended",
    cell: (period) => (
      <>
        <Time ms={period.end_unix_ms} />
        {period.includes_earlier && " or earlier"}
      </>
    ),
  },
  { header: "Files", cell: (period) => formatCount(period.files), align: "right" },
  { header: "Rows", cell: (period) => formatCount(period.rows), align: "right" },
];

function Preview({ preview: { retention, warnings = [] } }: { preview: RetentionPreview }) {
  return (
    <>
      <Notice tone="warning" title="Nothing is changed yet">
        <JobResult reason={retention.reason} skipped={retention.skipped} />
      </Notice>
      {retention.periods.length > 0 && (
        <DataTable
          label="Partitions to remove"
          rows={retention.periods}
          rowKey={(period) => period.end_unix_ms}
          columns={PERIOD_COLUMNS}
        />
      )}
      {warnings.map((warning) => (
        <Text key={warning} size="sm">
          <UserText text={warning} />
        </Text>
      ))}
    </>
  );
}

function RetentionDialog({ table, policy, onClose }: Props & { onClose: () => void }) {
  const reload = useReload(table);
  const stored = (name: string) => (policy[name]?.source === "table" ? (policy[name].value ?? "") : "");
  const [values, setValues] = useState({ retain_rows: stored("retain_rows"), retain_by: stored("retain_by") });
  // A preview holds only for the values for which it was requested.
  const [shown, setShown] = useState<{ values: typeof values; preview: RetentionPreview }>();
  const preview = shown?.values === values ? shown.preview : undefined;
  const send = (options: Record<string, string>) =>
    admin
      .post<RetentionPreview>("tables/policy", {
        target: qualifiedName(table),
        retain_rows: values.retain_rows.trim(),
        ...options,
      })
      .catch(throwWithLabels([...FIELDS]));
  const submit = async () => {
    if (!preview) return setShown({ values, preview: await send({ retain_by: values.retain_by.trim() }) });
    await send({ retain_by: preview.retention.column, force: "true" });
    await reload();
    notify("Row retention is on.");
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title="Set row retention"
      submitLabel={preview ? "Remove old rows from now on" : "Preview"}
      onSubmit={submit}
      staysOpen={!preview}
      danger={!!preview}
      right="firn:SetTablePolicy"
      size="lg"
      disabled={values.retain_rows.trim() === ""}
    >
      {FIELDS.map(({ name, ...field }) => (
        <TextInput
          key={name}
          {...field}
          value={values[name]}
          onChange={(event) => setValues({ ...values, [name]: event.currentTarget.value })}
          data-autofocus={name === "retain_rows" || undefined}
        />
      ))}
      {preview && <Preview preview={preview} />}
    </FormDialog>
  );
}

export function RowRetentionPanel({ table, policy }: Props) {
  const reload = useReload(table);
  const [dialog, setDialog] = useState<"set" | "off">();
  const close = () => setDialog(undefined);
  const isOn = policy.retain_rows?.source === "table";
  const column = policy.retain_by?.value;
  const turnOff = async () => {
    await admin.post("tables/policy", { target: qualifiedName(table), retain_rows: "off" });
    await reload();
    notify("Row retention is off.");
  };
  const actions = (
    <Group gap="xs">
      <WriteButton variant="default" size="xs" onClick={() => setDialog("set")}>
        Set row retention
      </WriteButton>
      {isOn && (
        <WriteButton variant="default" size="xs" onClick={() => setDialog("off")}>
          Turn off
        </WriteButton>
      )}
    </Group>
  );
  return (
    <Panel title="Row retention" actions={<IfAllowed to={need("firn:SetTablePolicy", table)}>{actions}</IfAllowed>}>
      {isOn ? (
        <Text size="sm">
          <UserText text={`Rows are kept for ${policy.retain_rows?.value}${column ? ` by ${column}` : ""}.`} /> Their
          space returns only with snapshot expiry, which is {policy.expire?.value}. Tags, restore points, branches and
          the trash keep removed rows, so this is no erasure.
        </Text>
      ) : (
        <Text size="sm">Off. Firn removes no rows from this table.</Text>
      )}
      {dialog === "set" && <RetentionDialog table={table} policy={policy} onClose={close} />}
      <ConfirmDialog
        opened={dialog === "off"}
        onClose={close}
        title="Turn row retention off"
        confirmLabel="Turn off"
        onConfirm={turnOff}
        right="firn:SetTablePolicy"
        danger={false}
      >
        Firn then removes no more rows. Rows that it has removed do not return.
      </ConfirmDialog>
    </Panel>
  );
}
