import { Button, Group, NativeSelect, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useState } from "react";

import {
  admin,
  bytesPerSecond,
  type Column,
  ConfirmDialog,
  DataTable,
  FormDialog,
  Panel,
  perSecond,
  QueryState,
  segment,
  useAdmin,
  useAllowed,
  UserText,
} from "../shared";

interface Limit {
  kind: string;
  name: string;
  account?: string;
  /** 0: no limit. */
  requests_per_second: number;
  bytes_per_second: number;
}

const mebibyte = 1 << 20;
const newLimit: Limit = { kind: "group", name: "", requests_per_second: 0, bytes_per_second: 0 };

const pathOf = (kind: string, name: string) => `limits/${kind}s/${segment(name)}`;

interface LimitDialogProps {
  limit: Limit;
  onSaved: () => unknown;
  onClose: () => void;
}

function LimitDialog({ limit, onSaved, onClose }: LimitDialogProps) {
  const [kind, setKind] = useInputState(limit.kind);
  const [name, setName] = useInputState(limit.name);
  const [requests, setRequests] = useInputState(String(limit.requests_per_second || ""));
  const [mebibytes, setMebibytes] = useInputState(String(limit.bytes_per_second / mebibyte || ""));
  const isNew = limit === newLimit;
  const save = async () => {
    // The form for a new limit does not show an existing rate, so an empty field must not remove it.
    const empty = isNew ? undefined : "0";
    const bytes = mebibytes && String(Math.ceil(Number(mebibytes) * mebibyte));
    const rates = { requests: requests || empty, bytes: bytes || empty };
    await admin.put(pathOf(kind, name), { ...rates, account: limit.account });
    await onSaved();
  };
  const rate = { type: "number", min: 0, placeholder: "No limit" };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title={isNew ? "Add limit" : "Change limit"}
      submitLabel="Save"
      onSubmit={save}
      right="firn:SetLimit"
      disabled={!name || !(Number(requests) || Number(mebibytes))}
    >
      <Group grow align="flex-end">
        <NativeSelect
          label="Kind"
          data={["group", "user", "bucket"]}
          value={kind}
          onChange={setKind}
          disabled={!isNew}
        />
        <TextInput label="Name" value={name} onChange={setName} disabled={!isNew} autoComplete="off" data-autofocus />
      </Group>
      <TextInput label="Requests a second" {...rate} value={requests} onChange={setRequests} />
      <TextInput label="MiB a second" {...rate} step="any" value={mebibytes} onChange={setMebibytes} />
    </FormDialog>
  );
}

const limitColumns: Column<Limit>[] = [
  { header: "Kind", cell: (limit) => limit.kind },
  { header: "Name", cell: (limit) => <UserText text={limit.name} /> },
  { header: "Requests", cell: ({ requests_per_second: rate }) => (rate ? perSecond(rate) : "–"), align: "right" },
  { header: "Bytes", cell: ({ bytes_per_second: rate }) => (rate ? bytesPerSecond(rate) : "–"), align: "right" },
];

export function Limits() {
  const query = useAdmin<{ limits: Limit[] }>("limits");
  const may = useAllowed({ set: { action: "firn:SetLimit" }, clear: { action: "firn:ClearLimit" } });
  const [edited, setEdited] = useState<Limit>();
  const [removed, setRemoved] = useState<Limit>();
  const remove = ({ kind, name, account }: Limit) =>
    admin.delete(pathOf(kind, name), { account }).then(() => query.refetch());
  const button = (label: string, onClick: () => void) => (
    <Button variant="subtle" size="compact-sm" onClick={onClick}>
      {label}
    </Button>
  );
  const actions = (limit: Limit) => (
    <Group gap="xs" justify="flex-end" wrap="nowrap">
      {may.set && button("Change", () => setEdited(limit))}
      {may.clear && button("Remove", () => setRemoved(limit))}
    </Group>
  );
  return (
    <Panel
      title="Limits"
      description="Excess requests wait, and then receive SlowDown. The members of a group share its limit."
      actions={may.set && <Button onClick={() => setEdited(newLimit)}>Add limit</Button>}
    >
      <QueryState query={query} right="firn:ListLimits">
        {({ limits }) => (
          <DataTable
            label="Limits"
            rows={limits}
            rowKey={({ kind, account, name }) => JSON.stringify([kind, account, name])}
            columns={[...limitColumns, { header: "Actions", hiddenHeader: true, cell: actions }]}
            empty="No bucket, group or user has a limit."
          />
        )}
      </QueryState>
      {edited && <LimitDialog limit={edited} onSaved={() => query.refetch()} onClose={() => setEdited(undefined)} />}
      {removed && (
        <ConfirmDialog
          opened
          onClose={() => setRemoved(undefined)}
          title="Remove limit"
          confirmLabel="Remove"
          onConfirm={() => remove(removed)}
          right="firn:ClearLimit"
        >
          The {removed.kind} <UserText text={removed.name} /> can then cause any load.
        </ConfirmDialog>
      )}
    </Panel>
  );
}
