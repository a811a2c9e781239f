import { Text } from "@mantine/core";
import { useState } from "react";

import { ConfirmDialog, Facts, formatBytes, ManualLink, Notice, Panel, plural, Time, UserText } from "../../shared";
import type { TableName } from "../data/names";
import type { JobRequests } from "../data/requests";
import type { Trash } from "../data/types";
import { JobButton } from "./JobProgress";

function Contents({ trash: { error, files, bytes = 0, oldest_ms: oldest, location } }: { trash: Trash }) {
  if (error !== undefined) {
    return (
      <Notice tone="warning">
        <UserText text={error} />
      </Notice>
    );
  }
  if (!files) return <Text>The trash is empty.</Text>;
  return (
    <Facts
      items={[
        ["Contents", `${plural(files, "file")}, ${formatBytes(bytes)}`],
        oldest !== undefined && ["Oldest", <Time ms={oldest} />],
        location !== undefined && ["Location", <UserText text={location} mono />],
      ]}
    />
  );
}

export function TrashPanel({ table, trash, jobs }: { table: TableName; trash: Trash; jobs: JobRequests }) {
  const [asked, setAsked] = useState<"restore" | "empty">();
  const close = () => setAsked(undefined);
  const button = (question: "restore" | "empty", label: string) => (
    <JobButton job={`${question}-trash`} jobs={jobs} variant="default" size="xs" onClick={() => setAsked(question)}>
      {label}
    </JobButton>
  );
  const actions = !!trash.files && (
    <>
      {button("restore", "Restore files")}
      {button("empty", "Empty trash")}
    </>
  );
  const description = (
    <>
      Files that snapshot expiry and orphan removal took from the table.{" "}
      <ManualLink page="tables/cleanup.md#the-trash">How the trash works</ManualLink>
    </>
  );
  return (
    <Panel title="Trash" description={description} actions={actions}>
      <Contents trash={trash} />
      <ConfirmDialog
        opened={asked === "restore"}
        onClose={close}
        title="Restore the files in the trash?"
        confirmLabel="Restore"
        onConfirm={() => jobs.start("restore-trash")}
        right="firn:RestoreTableTrash"
        danger={false}
      >
        The files move back to their keys, and overwrite nothing. Expired snapshots do not return by this: see{" "}
        <ManualLink page="tables/cleanup.md#undo-an-expiry">how to undo an expiry</ManualLink>.
      </ConfirmDialog>
      <ConfirmDialog
        opened={asked === "empty"}
        onClose={close}
        title="Empty the trash?"
        confirmLabel="Delete files"
        onConfirm={() => jobs.start("empty-trash")}
        right="firn:EmptyTableTrash"
        typeToConfirm={table.name}
      >
        All files in the table&apos;s trash are deleted, whatever their age. This cannot be undone.
      </ConfirmDialog>
    </Panel>
  );
}
