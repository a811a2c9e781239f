import { Group } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import {
  type Column,
  EmptyState,
  FilteredTable,
  FormDialog,
  isUsable,
  ManualLink,
  Panel,
  QueryState,
  Time,
  UserText,
  useSession,
} from "../shared";
import { useChanged } from "./api";
import { LifetimeField, TextField } from "./fields";
import { KeyButtons } from "./KeyButtons";
import { KeyExpiry, KeyName, KeyStatus } from "./keyCells";
import { changesOf, createIamKey, createServiceAccount, listOwnKeys, type OwnKey } from "./ownKeys";
import { CreateButton, type CreatingDialogProps } from "./SecretDialog";

const createRights = ["admin:CreateServiceAccount", "iam:CreateAccessKey"];

function Actions({ row }: { row: OwnKey }) {
  return (
    <Group gap={2} justify="flex-end">
      <KeyButtons id={row.access_key} enabled={row.enabled} {...changesOf(useSession(), row)} />
    </Group>
  );
}

function columnsOf(keys: OwnKey[]): Column<OwnKey>[] {
  const expiry: Column<OwnKey> = { header: "Expires", cell: (row) => <KeyExpiry row={row} />, wide: true };
  return [
    { header: "Access key", cell: (row) => <KeyName row={row} /> },
    { header: "Status", cell: (row) => <KeyStatus row={row} /> },
    { header: "Created", cell: (row) => <Time ms={row.created_unix_ms} relative />, wide: true },
    ...(keys.some((key) => key.expires_unix_ms !== undefined) ? [expiry] : []),
    { header: "Actions", hiddenHeader: true, align: "right", cell: (row) => <Actions row={row} /> },
  ];
}

function CreateDialog({ right, onClose, onCreated }: CreatingDialogProps & { right: string }) {
  const changed = useChanged();
  const [description, setDescription] = useState("");
  const [lifetime, setLifetime] = useState(90 * 86_400);
  const isIam = right.startsWith("iam:");
  const submit = async () => {
    onCreated(await (isIam ? createIamKey() : createServiceAccount(description, lifetime)));
    await changed("Created the key.");
  };
  return (
    <FormDialog opened onClose={onClose} title="Create a key" submitLabel="Create" onSubmit={submit}>
      {isIam ? (
        "The new key has all your rights, and does not expire."
      ) : (
        <>
          The new key always has the same rights as you.
          <TextField label="Description" data-autofocus value={description} onChange={setDescription} />
          <LifetimeField seconds={lifetime} onChange={setLifetime} />
        </>
      )}
    </FormDialog>
  );
}

function OwnKeys() {
  const session = useSession();
  const query = useQuery({ queryKey: ["ownKeys"], queryFn: ({ signal }) => listOwnKeys(session, signal) });
  return (
    <QueryState query={query}>
      {(keys) => (
        <FilteredTable
          label="My keys"
          rows={keys}
          rowKey={(key) => key.access_key}
          searchText={(key) => `${key.access_key}\n${key.description ?? ""}`}
          columns={columnsOf(keys)}
          empty={<EmptyState title="No keys yet">Create a key for each engine or program that you use.</EmptyState>}
        />
      )}
    </QueryState>
  );
}

export function MyKeys() {
  const session = useSession();
  const right = createRights.find((each) => session.key_actions.includes(each));
  return (
    <Panel
      title="My keys"
      description={
        <>
          You are signed in as <UserText text={session.arn} mono />.
        </>
      }
      actions={
        right && <CreateButton label="Create key" dialog={(props) => <CreateDialog right={right} {...props} />} />
      }
    >
      {isUsable(session, "my-keys") ? (
        <OwnKeys />
      ) : (
        <EmptyState title="You cannot manage keys with this sign-in">
          Ask an administrator for a key, or see <ManualLink page="console.md#my-keys">who can create keys</ManualLink>.
        </EmptyState>
      )}
    </Panel>
  );
}
