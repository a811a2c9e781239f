import { Box, Group, Text } from "@mantine/core";

import {
  admin,
  CodeBlock,
  type Column,
  Dialog,
  FilteredTable,
  Panel,
  QueryState,
  Time,
  useAdmin,
  UserText,
} from "../shared";
import { AddKeyDialog } from "./AddKeyDialog";
import { type AccessKey, pathOf } from "./api";
import { DialogButton, inRow } from "./buttons";
import { KeyButtons } from "./KeyButtons";
import { KeyExpiry, KeyName, KeyStatus } from "./keyCells";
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
          right="firn:GetKey"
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

const owner: Column<AccessKey> = { header: "User", cell: ownerOf, wide: true };

export function KeyTable({ keys, withOwner = false }: { keys: AccessKey[]; withOwner?: boolean }) {
  const columns: Column<AccessKey>[] = [
    {
      header: "Access key",
      cell: (row) => <KeyName row={row}>{withOwner && <Box hiddenFrom="sm">{ownerOf(row)}</Box>}</KeyName>,
    },
    ...(withOwner ? [owner] : []),
    { header: "Type", cell: (row) => (row.service_account ? "Service account" : "Access key"), wide: true },
    { header: "Status", cell: (row) => <KeyStatus row={row} /> },
    { header: "Created", cell: (row) => <Time ms={row.created_unix_ms} relative />, wide: true },
    { header: "Expires", cell: (row) => <KeyExpiry row={row} />, wide: true },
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
      actions={<CreateButton label="Create key" right="firn:AddKey" dialog={(props) => <AddKeyDialog {...props} />} />}
    >
      <QueryState query={query} right="firn:ListKeys">
        {({ keys }) => <KeyTable keys={keys} withOwner />}
      </QueryState>
    </Panel>
  );
}
