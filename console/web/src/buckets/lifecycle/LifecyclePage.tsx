import { Box, Group } from "@mantine/core";
import { Pencil, Plus, Trash2 } from "lucide-react";
import { useState } from "react";

import {
  type Column,
  ConfirmDialog,
  DataTable,
  EmptyState,
  Panel,
  QueryState,
  StatusBadge,
  useAllowed,
  UserText,
  visibleText,
  WriteButton,
} from "../../shared";
import { useBucketQuery, useRefresh } from "../api/queries";
import { changeRule, readRules } from "../api/rules";
import { BucketHeader } from "../BucketHeader";
import { IconButton } from "../IconButton";
import { describeActions, describeFilter } from "./describe";
import { Forecast } from "./Forecast";
import { RuleDialog } from "./RuleDialog";
import { LIFECYCLE, type Rule, ruleOf } from "./rules";

type Row = Rule & { stored: Element };

function Lines({ lines }: { lines: string[] }) {
  return lines.map((line, index) => (
    <div key={index}>
      <UserText text={line} />
    </div>
  ));
}

function columnsOf(edits: boolean, onEdit: (row: Row) => void, onRemove: (row: Row) => void): Column<Row>[] {
  const name = (row: Row) => (
    <>
      <UserText text={row.id} /> {!row.enabled && <StatusBadge tone="neutral">Disabled</StatusBadge>}
      <Box hiddenFrom="sm" c="dimmed">
        <Lines lines={[...describeFilter(row.filter), ...describeActions(row)]} />
      </Box>
    </>
  );
  const buttons = (row: Row) => (
    <Group gap={2} justify="flex-end" wrap="nowrap">
      <IconButton writes icon={Pencil} label={`Edit ${visibleText(row.id)}`} onClick={() => onEdit(row)} />
      <IconButton writes icon={Trash2} label={`Remove ${visibleText(row.id)}`} onClick={() => onRemove(row)} />
    </Group>
  );
  return [
    { header: "Name", cell: name },
    { header: "Applies to", cell: ({ filter }) => <Lines lines={describeFilter(filter)} />, wide: true },
    { header: "Actions", cell: (row) => <Lines lines={describeActions(row)} />, wide: true },
    ...(edits ? [{ header: "Edit or remove", hiddenHeader: true, cell: buttons }] : []),
  ];
}

function Rules({ bucket, rows, edits }: { bucket: string; rows: Row[]; edits: boolean }) {
  const refresh = useRefresh(bucket);
  const [editing, setEditing] = useState<Row>();
  const [removing, setRemoving] = useState<Row>();
  const empty = (
    <EmptyState title="No lifecycle rules">
      Rules expire objects, delete older versions, abort abandoned uploads and move data to tiers.
    </EmptyState>
  );
  return (
    <>
      <DataTable
        label="Rules"
        rows={rows}
        rowKey={({ id }) => id}
        columns={columnsOf(edits, setEditing, setRemoving)}
        empty={empty}
      />
      {editing && <RuleDialog bucket={bucket} stored={editing.stored} onClose={() => setEditing(undefined)} />}
      {removing && (
        <ConfirmDialog
          opened
          onClose={() => setRemoving(undefined)}
          title={`Remove the rule ${visibleText(removing.id)}?`}
          confirmLabel="Remove"
          onConfirm={() => changeRule(bucket, LIFECYCLE, removing.stored).then(refresh)}
          right="s3:PutLifecycleConfiguration"
        >
          Objects that the rule has already moved or deleted stay as they are.
        </ConfirmDialog>
      )}
    </>
  );
}

export function LifecyclePage({ bucket }: { bucket: string }) {
  const [isAdding, setIsAdding] = useState(false);
  const query = useBucketQuery(bucket, ["lifecycle"], async (signal) =>
    (await readRules(bucket, LIFECYCLE, signal)).map((stored): Row => ({ ...ruleOf(stored), stored })),
  );
  const may = useAllowed({
    edit: { action: "s3:PutLifecycleConfiguration", bucket },
    check: { action: "firn:CheckLifecycle", bucket },
  });
  const add = (
    <WriteButton leftSection={<Plus size={16} />} onClick={() => setIsAdding(true)}>
      Add rule
    </WriteButton>
  );
  return (
    <>
      <BucketHeader bucket={bucket} tab="Lifecycle" actions={may.edit && query.isSuccess && add} />
      <Panel title="Rules">
        <QueryState query={query} right="s3:GetLifecycleConfiguration">
          {(rows) => <Rules bucket={bucket} rows={rows} edits={!!may.edit} />}
        </QueryState>
      </Panel>
      {/* The key discards a result when the rules change. */}
      {may.check && !!query.data?.length && <Forecast key={JSON.stringify(query.data)} bucket={bucket} />}
      {isAdding && <RuleDialog bucket={bucket} onClose={() => setIsAdding(false)} />}
    </>
  );
}
