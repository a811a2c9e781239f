import { Anchor } from "@mantine/core";
import { useMemo, useState } from "react";

import {
  type Column,
  DataTable,
  Dialog,
  Facts,
  formatCount,
  isDenied,
  Panel,
  StatusBadge,
  Time,
  useAllowed,
  UserText,
  visibleText,
  WriteButton,
} from "../../shared";
import { SnapshotChart } from "../charts/SnapshotChart";
import { need } from "../data/names";
import {
  currentSnapshot,
  idOf,
  isFirnCompaction,
  newestFirst,
  operationOf,
  type Reference,
  referencesOf,
  summaryCount,
} from "../data/snapshots";
import type { Snapshot } from "../data/types";
import { Paged } from "../Paged";
import classes from "../tables.module.css";
import { ExpireButton } from "./Expiry";
import { RollbackDialog } from "./Rollback";
import type { TabProps } from "./tab";

/** "+3 −12". Empty if both counts are zero or missing. */
function change(added: string, removed: string) {
  return (snapshot: Snapshot) => {
    const signed = (sign: string, name: string) => {
      const count = summaryCount(snapshot, name);
      return count ? [sign + formatCount(count)] : [];
    };
    return [...signed("+", added), ...signed("−", removed)].join(" ");
  };
}

function totalFiles(snapshot: Snapshot): string {
  const total = summaryCount(snapshot, "total-data-files");
  return total === undefined ? "–" : formatCount(total);
}

function Operation({ snapshot, references }: { snapshot: Snapshot; references: Reference[] }) {
  const own = references.filter((reference) => reference.snapshotId === idOf(snapshot));
  return (
    <div className={classes.inline}>
      {isFirnCompaction(snapshot) ? (
        <StatusBadge tone="good">Compaction by Firn</StatusBadge>
      ) : (
        <UserText text={operationOf(snapshot)} />
      )}
      {own.map(({ name, type }) => (
        <StatusBadge key={name} tone={type === "branch" ? "info" : "neutral"}>
          {" "}
          {type}&nbsp;
          <UserText text={name} />
        </StatusBadge>
      ))}
    </div>
  );
}

function SnapshotLink({ id, onOpen }: { id: string; onOpen: (id: string) => void }) {
  return (
    <Anchor
      component="button"
      type="button"
      ff="monospace"
      fz="xs"
      className={classes.nowrap}
      onClick={() => onOpen(id)}
    >
      {id}
    </Anchor>
  );
}

function Details({ snapshot }: { snapshot: Snapshot }) {
  const { "parent-snapshot-id": parent, "sequence-number": sequence } = snapshot;
  const summary = Object.entries(snapshot.summary ?? {}).sort(([a], [b]) => a.localeCompare(b));
  return (
    <Facts
      items={[
        ["Time", <Time ms={snapshot["timestamp-ms"]} />],
        parent != null && ["Parent", String(parent)],
        sequence !== undefined && ["Sequence number", String(sequence)],
        ...summary.map(([name, value]) => [visibleText(name), <UserText text={value} />] as const),
      ]}
    />
  );
}

function columnsFor(snapshots: Snapshot[], references: Reference[], onOpen: (id: string) => void) {
  const deletes = change("added-delete-files", "removed-delete-files");
  const columns: (Column<Snapshot> | false)[] = [
    {
      header: "Time",
      cell: (snapshot) => (
        <span className={classes.wrappingTime}>
          <Time ms={snapshot["timestamp-ms"]} />
        </span>
      ),
    },
    {
      header: "Operation",
      cell: (snapshot) => <Operation snapshot={snapshot} references={references} />,
      nowrap: true,
    },
    { header: "Files", cell: change("added-data-files", "deleted-data-files"), align: "right" },
    snapshots.some(deletes) && { header: "Delete files", cell: deletes, align: "right", wide: true },
    { header: "Rows", cell: change("added-records", "deleted-records"), align: "right", wide: true },
    { header: "Total files", cell: totalFiles, align: "right", wide: true },
    { header: "Snapshot", cell: (snapshot) => <SnapshotLink id={idOf(snapshot)} onOpen={onOpen} />, align: "right" },
  ];
  return columns.filter((column) => column !== false);
}

function rollbackColumn(current: Snapshot, onChoose: (target: Snapshot) => void): Column<Snapshot> {
  const cell = (snapshot: Snapshot) => {
    if (snapshot === current) return null;
    return (
      <WriteButton
        variant="subtle"
        size="compact-xs"
        aria-label={`Roll back: snapshot ${idOf(snapshot)}`}
        onClick={() => onChoose(snapshot)}
      >
        Roll back
      </WriteButton>
    );
  };
  return { header: "Actions", hiddenHeader: true, align: "right", cell };
}

function References({ references, onOpen }: { references: Reference[]; onOpen: (id: string) => void }) {
  const columns: Column<Reference>[] = [
    { header: "Name", cell: ({ name }) => <UserText text={name} /> },
    { header: "Type", cell: ({ type }) => type },
    { header: "Snapshot", cell: ({ snapshotId }) => <SnapshotLink id={snapshotId} onOpen={onOpen} />, align: "right" },
  ];
  return (
    <Panel title="Branches and tags">
      <Paged label="branches and tags" rows={references}>
        {(rows) => <DataTable label="Branches and tags" rows={rows} rowKey={({ name }) => name} columns={columns} />}
      </Paged>
    </Panel>
  );
}

export function SnapshotsTab({ table, status, loaded, jobs }: TabProps) {
  const { metadata } = loaded;
  const snapshots = useMemo(() => newestFirst(metadata), [metadata]);
  const references = useMemo(() => referencesOf(metadata), [metadata]);
  const [openId, setOpenId] = useState<string>();
  const open = snapshots.find((snapshot) => idOf(snapshot) === openId);
  const columns = columnsFor(snapshots, references, setOpenId);
  const [target, setTarget] = useState<Snapshot>();
  const current = currentSnapshot(metadata);
  const may = useAllowed({ commit: need("s3tables:UpdateTableMetadataLocation", table) });
  // Firn does not roll back the tables of another catalog.
  if (may.commit && loaded.built_in && current && snapshots.length > 1)
    columns.push(rollbackColumn(current, setTarget));
  const policy = isDenied(status.error) ? undefined : status.data?.policy;
  const expire = policy && <ExpireButton table={table} policy={policy} jobs={jobs} />;
  const description =
    snapshots.length < loaded.snapshots &&
    `The newest of ${formatCount(loaded.snapshots)} snapshots, and those of branches and tags.`;
  return (
    <>
      <Panel title="Data files by snapshot">
        <SnapshotChart metadata={metadata} />
      </Panel>
      {snapshots.length > 0 && (
        <Panel title="Snapshots" description={description} actions={expire}>
          <Paged label="snapshots" rows={snapshots}>
            {(rows) => <DataTable label="Snapshots" rows={rows} rowKey={idOf} columns={columns} />}
          </Paged>
        </Panel>
      )}
      {references.length > 0 && <References references={references} onOpen={setOpenId} />}
      <Dialog opened={open !== undefined} onClose={() => setOpenId(undefined)} title={`Snapshot ${openId}`} size="lg">
        {open && <Details snapshot={open} />}
      </Dialog>
      {target && (
        <RollbackDialog table={table} metadata={metadata} target={target} onClose={() => setTarget(undefined)} />
      )}
    </>
  );
}
