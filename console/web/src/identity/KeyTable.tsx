import { Box, Group, Text } from "@mantine/core";

import {
  admin,
  CodeBlock,
  type Column,
  Dialog,
  FilteredTable,
  Panel,
  QueryState,
  StatusBadge,
  Time,
  useAdmin,
  UserText,
} from "../shared";
import { AddKeyDialog } from "./AddKeyDialog";
import { type AccessKey, pathOf } from "./api";
import { DialogButton, EnabledBadge, inRow } from "./buttons";
import { KeyButtons } from "./KeyButtons";
import { readablePolicy } from "./policyText";
import { RecordLink } from "./RecordLink";
import { CreateButton } from "./SecretDialog";

function PolicyDialog({ id, onClose }: { id: string; onClose: () => void }) {
  const query = useAdmin<{ policy: string }>(pathOf("keys", id));
  return (
    <Dialog
      opened
      onClose={onClose}
      title={
        <>
          Policy of <UserText text={id} />
        </>
      }
      size="lg"
    >
      <Text size="sm" mb="xs">
        A request must be allowed both by this policy and for the key's user.
      </Text>
      <QueryState query={query} right="firn:GetKey">
        {({ policy }) => <CodeBlock label="policy" code={readablePolicy(policy)} />}
      </QueryState>
    </Dialog>
  );
}

function Actions({ row: { access_key: id, enabled, has_policy } }: { row: AccessKey }) {
  const path = pathOf("keys", id);
  return (
    <Group gap={2} justify="flex-end">
      {has_policy && (
        <DialogButton
          {...inRow}
          onlyShows
          label="Policy"
          subject={id}
          dialog={(close) => <PolicyDialog id={id} onClose={close} />}
        />
      )}
      <KeyButtons
        id={id}
        enabled={enabled}
        change={{ right: "firn:ChangeKey", send: (next) => admin.post(path, undefined, { enabled: next }) }}
        remove={{ right: "firn:RemoveKey", send: () => admin.delete(path) }}
      />
    </Group>
  );
}

const ownerOf = (row: AccessKey) => (row.user ? <RecordLink collection="users" name={row.user} /> : "Root");

function Name({ row, withOwner }: { row: AccessKey; withOwner: boolean }) {
  return (
    <>
      <UserText text={row.access_key} mono />
      {withOwner && <Box hiddenFrom="sm">{ownerOf(row)}</Box>}
      {row.description && (
        <Text component="div" size="xs" c="dimmed" maw={420}>
          <UserText text={row.description} />
        </Text>
      )}
    </>
  );
}

function Status({ row }: { row: AccessKey }) {
  const isExpired = row.expires_unix_ms !== 0 && row.expires_unix_ms <= Date.now();
  return isExpired ? <StatusBadge tone="warning">Expired</StatusBadge> : <EnabledBadge enabled={row.enabled} />;
}

const owner: Column<AccessKey> = { header: "User", cell: ownerOf, wide: true };

export function KeyTable({ keys, withOwner = false }: { keys: AccessKey[]; withOwner?: boolean }) {
  const columns: Column<AccessKey>[] = [
    { header: "Access key", cell: (row) => <Name row={row} withOwner={withOwner} /> },
    ...(withOwner ? [owner] : []),
    { header: "Type", cell: (row) => (row.service_account ? "Service account" : "Access key"), wide: true },
    { header: "Status", cell: (row) => <Status row={row} /> },
    { header: "Created", cell: (row) => <Time ms={row.created_unix_ms} relative />, wide: true },
    {
      header: "Expires",
      cell: (row) => (row.expires_unix_ms ? <Time ms={row.expires_unix_ms} relative /> : "Never"),
      wide: true,
    },
    { header: "Actions", hiddenHeader: true, align: "right", cell: (row) => <Actions row={row} /> },
  ];
  return (
    <FilteredTable
      label="Access keys"
      rows={keys}
      rowKey={(row) => row.access_key}
      searchText={(row) => `${row.access_key}\n${row.user}\n${row.description}`}
      columns={columns}
      empty="No access keys"
    />
  );
}

export function KeyList() {
  const query = useAdmin<{ keys: AccessKey[] }>("keys");
  return (
    <Panel
      title="Access keys"
      description="The keys and service accounts of all users. The server's root key is a setting, and is not listed."
      actions={<CreateButton label="Create key" dialog={(props) => <AddKeyDialog {...props} />} />}
    >
      <QueryState query={query} right="firn:ListKeys">
        {({ keys }) => <KeyTable keys={keys} withOwner />}
      </QueryState>
    </Panel>
  );
}
