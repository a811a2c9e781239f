// The dialogs that drop a table or view, and say whether that can be undone.
import { Checkbox, Stack, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import {
  admin,
  ConfirmDialog,
  formatDuration,
  Loading,
  Notice,
  notify,
  Time,
  useAllowed,
  UserText,
} from "../../shared";
import { dropEntry } from "../data/catalog";
import { need, qualifiedName, scopeHref, type TableName } from "../data/names";
import { useLeave } from "../data/queries";
import type { Policy, TableMetadata, Trash } from "../data/types";

export const DROP_RIGHT = "s3tables:DeleteTable";

const UNIT_MS: Record<string, number> = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Empty if the check failed, as it does without the right or for a very large table. */
interface Outlook {
  retentionMs?: number;
  obstacle?: string;
}

async function checkUndrop(table: TableName, signal: AbortSignal): Promise<Outlook> {
  const name = qualifiedName(table);
  const [trash, { policy }] = await Promise.all([
    admin.get<Trash>("tables/trash", { table: name, check_undrop: true }, signal),
    admin.get<{ policy: Policy }>("tables/policy", { target: name }, signal),
  ]);
  if (!trash.can_undrop) return { obstacle: trash.undrop_obstacle };
  const retention = policy.trash_retention?.value ?? "";
  return { retentionMs: parseInt(retention) * (UNIT_MS[retention.slice(-1)] ?? NaN) || undefined };
}

function OutlookNotice({ outlook: { retentionMs, obstacle }, mayUndrop }: { outlook: Outlook; mayUndrop?: boolean }) {
  if (obstacle !== undefined) {
    return (
      <Notice tone="warning" title="This cannot be undone">
        <UserText text={obstacle} />
      </Notice>
    );
  }
  if (retentionMs === undefined) {
    return (
      <Notice tone="warning" title="This may be final">
        Firn could not check whether the table can be brought back.
      </Notice>
    );
  }
  return (
    <Notice tone="info" title="This can be undone">
      {mayUndrop ? "You" : "An administrator"} can bring the table back for {formatDuration(retentionMs)}, until{" "}
      <Time ms={Date.now() + retentionMs} />, if its files stay unchanged.
    </Notice>
  );
}

function fateOfFiles(purge: boolean, isCollected: boolean): string {
  if (purge) return "Its files move to the trash, and are deleted when the trash's retention ends.";
  const stay = "Its files stay until you delete them, and are no longer guarded.";
  return isCollected ? stay : `${stay} The property gc.enabled rules out a purge.`;
}

export function DropTableDialog(props: { table: TableName; metadata?: TableMetadata; onClose: () => void }) {
  const { table, metadata, onClose } = props;
  const [purge, setPurge] = useState(false);
  const [uuid] = useState(metadata?.["table-uuid"]);
  const leave = useLeave();
  const may = useAllowed({ purge: need("s3tables:PutTableData", table), undrop: need("firn:UndropTable", table) });
  const { data: outlook } = useQuery({
    queryKey: ["table-undrop", qualifiedName(table)],
    queryFn: ({ signal }) => checkUndrop(table, signal).catch((): Outlook => ({})),
    gcTime: 0,
    refetchOnWindowFocus: false,
  });
  const isCollected = (metadata?.properties?.["gc.enabled"] ?? "true").toLowerCase() === "true";
  const canUndo = outlook?.retentionMs !== undefined;
  const drop = async () => {
    await dropEntry("table", table, uuid, purge);
    notify(`The table is dropped.${outlook?.obstacle === undefined ? "" : " It cannot be brought back."}`);
    leave(scopeHref(table, { dropped: canUndo ? table.name : undefined }));
  };
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title="Drop the table?"
      confirmLabel="Drop"
      onConfirm={drop}
      right={DROP_RIGHT}
      disabled={!outlook}
      typeToConfirm={outlook && !canUndo ? table.name : undefined}
    >
      <Stack gap="sm">
        <Text>
          Queries and writers of <UserText text={qualifiedName(table)} /> will fail. {fateOfFiles(purge, isCollected)}
        </Text>
        {may.purge && isCollected && (
          <Checkbox
            label="Purge its files"
            checked={purge}
            onChange={(event) => setPurge(event.currentTarget.checked)}
          />
        )}
        {outlook ? <OutlookNotice outlook={outlook} mayUndrop={may.undrop} /> : <Loading label="Checking the undo…" />}
      </Stack>
    </ConfirmDialog>
  );
}

export function DropViewDialog(props: { view: TableName; uuid: string; onClose: () => void }) {
  const { view, onClose } = props;
  const [uuid] = useState(props.uuid);
  const leave = useLeave();
  const drop = async () => {
    await dropEntry("view", view, uuid);
    notify("The view is dropped.");
    leave(scopeHref(view));
  };
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title="Drop the view?"
      confirmLabel="Drop"
      onConfirm={drop}
      right={DROP_RIGHT}
      typeToConfirm={view.name}
    >
      <Notice tone="warning" title="This cannot be undone">
        Firn keeps no record of a dropped view. Copy its SQL first if you may need it. The tables that it reads stay as
        they are.
      </Notice>
    </ConfirmDialog>
  );
}
