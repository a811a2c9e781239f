// The buttons that rename and drop a table or view.
import { Text, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";

import { FormDialog, notify } from "../../shared";
import { renameEntry } from "../data/catalog";
import { entryHref, joinLevels, type Kind, need, qualifiedName, splitLevels, type TableName } from "../data/names";
import { useLeave } from "../data/queries";
import type { TableMetadata } from "../data/types";
import { ActionButton } from "./ActionButton";
import { DROP_RIGHT, DropTableDialog, DropViewDialog } from "./DropDialogs";

interface EntryProps {
  kind: Kind;
  entry: TableName;
}

function RenameDialog({ kind, entry, onClose }: EntryProps & { onClose: () => void }) {
  const [namespace, setNamespace] = useState(joinLevels(entry.namespace));
  const [name, setName] = useState(entry.name);
  const leave = useLeave();
  const target = { ...entry, namespace: splitLevels(namespace), name };
  const rename = async () => {
    await renameEntry(kind, entry, target);
    notify(`The ${kind} is renamed.`);
    leave(entryHref(kind, target));
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title={`Rename the ${kind}`}
      submitLabel="Rename"
      onSubmit={rename}
      right="s3tables:CreateTable"
      disabled={qualifiedName(target) === qualifiedName(entry)}
    >
      <TextInput
        label="Namespace"
        description="It must exist. Dots join its levels."
        required
        value={namespace}
        onChange={(event) => setNamespace(event.currentTarget.value)}
      />
      <TextInput
        label="Name"
        required
        data-autofocus
        value={name}
        onChange={(event) => setName(event.currentTarget.value)}
      />
      <Text size="sm">
        Queries, jobs and views that use the old name will fail. No files move. The grants
        {kind === "table" && " and the namespace policy"} of the new name apply. To undo this, rename it back.
      </Text>
    </FormDialog>
  );
}

function Actions({ kind, entry, dropDialog }: EntryProps & { dropDialog: (close: () => void) => ReactNode }) {
  // An administrator of one table may rename it, but has no other name to give it.
  const toRename = [
    need("s3tables:RenameTable", entry),
    need("s3tables:CreateTable", { ...entry, name: `${entry.name}_2` }),
  ];
  return (
    <>
      <ActionButton needs={toRename} dialog={(close) => <RenameDialog kind={kind} entry={entry} onClose={close} />}>
        Rename
      </ActionButton>
      <ActionButton needs={need(DROP_RIGHT, entry)} dialog={dropDialog}>{`Drop ${kind}`}</ActionButton>
    </>
  );
}

export function TableActions({ table, metadata }: { table: TableName; metadata?: TableMetadata }) {
  // System tables have rights and commands of their own.
  if (metadata?.location.includes("/.firn-system/")) return null;
  const dialog = (close: () => void) => <DropTableDialog table={table} metadata={metadata} onClose={close} />;
  return <Actions kind="table" entry={table} dropDialog={dialog} />;
}

export function ViewActions({ view, uuid }: { view: TableName; uuid: string }) {
  const dialog = (close: () => void) => <DropViewDialog view={view} uuid={uuid} onClose={close} />;
  return <Actions kind="view" entry={view} dropDialog={dialog} />;
}
