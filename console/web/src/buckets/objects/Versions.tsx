import { useState } from "react";

import {
  type Column,
  ConfirmDialog,
  DataTable,
  formatBytes,
  navigate,
  notify,
  Panel,
  plural,
  QueryState,
  Time,
  useAllowed,
  WriteButton,
} from "../../shared";
import { type Cursor, type Entry, entryId, type Listing, listPage } from "../api/listing";
import { makeCurrent, type ObjectRef } from "../api/objects";
import { useBucketQuery, useRefresh } from "../api/queries";
import { objectHref } from "../links";
import { Pager } from "../Pager";
import { useVersioning } from "../settings/Versioning";
import { DeleteDialog } from "./DeleteDialog";
import { EntryActions } from "./EntryActions";
import { pagerHandlers } from "./paging";
import { useEntryRights } from "./rights";
import { shortVersion, VersionLabel } from "./VersionLabel";

const PAGE_ROWS = 50;

/** S3 lists by prefix. The versions of the key itself come first, and those of longer keys are dropped. */
async function listVersions({ bucket, key }: ObjectRef, from: Cursor, signal: AbortSignal): Promise<Listing> {
  const options = { prefix: key, folders: true, versions: true, limit: PAGE_ROWS, from };
  const { entries, next } = await listPage(bucket, options, signal);
  return { entries: entries.filter((entry) => entry.key === key), next: next?.page === key ? next : undefined };
}

function MakeCurrent({ bucket, entry, onClose }: { bucket: string; entry: Entry; onClose: () => void }) {
  const refresh = useRefresh(bucket);
  const { key, versionId = "null" } = entry;
  const isSuspended = useVersioning(bucket).data === "Suspended";
  async function confirm() {
    await makeCurrent({ bucket, key, versionId });
    notify("Copied the version to a new current version.");
    await refresh();
  }
  const title = `Make version ${shortVersion(versionId)} current?`;
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title={title}
      confirmLabel="Make current"
      danger={isSuspended}
      onConfirm={confirm}
    >
      A copy of this version becomes the current version.{" "}
      {isSuspended && "Versioning is suspended, so the copy replaces the version null. This cannot be undone."}
    </ConfirmDialog>
  );
}

function VersionTable({ object, rows }: { object: ObjectRef; rows: Entry[] }) {
  const { bucket, key } = object;
  const [deleting, setDeleting] = useState<Entry>();
  const [promoting, setPromoting] = useState<Entry>();
  const rights = useEntryRights(bucket, key, true, rows);
  const { writes } = useAllowed({ writes: { action: "s3:PutObject", bucket, key } });
  const label = ({ versionId = "" }: Entry) => `version ${shortVersion(versionId)}`;
  const link = (entry: Entry) =>
    entry.kind === "object" && rights.mayRead(entry) ? objectHref(bucket, key, entry.versionId) : undefined;
  const actions = (entry: Entry) => (
    <EntryActions {...{ bucket, entry, rights }} label={label(entry)} onDelete={() => setDeleting(entry)}>
      {writes && link(entry) && !entry.isLatest && (
        <WriteButton
          variant="subtle"
          size="compact-sm"
          aria-label={`Make current: ${label(entry)}`}
          onClick={() => setPromoting(entry)}
        >
          Make current
        </WriteButton>
      )}
    </EntryActions>
  );
  const columns: Column<Entry>[] = [
    { header: "Version", cell: (entry) => <VersionLabel entry={entry} href={link(entry)} /> },
    { header: "Modified", cell: ({ modifiedMs = NaN }) => <Time ms={modifiedMs} /> },
    { header: "Size", align: "right", wide: true, cell: ({ size }) => size !== undefined && formatBytes(size) },
    { header: "Storage class", wide: true, cell: ({ storageClass }) => storageClass },
    { header: "Actions", hiddenHeader: true, cell: actions },
  ];
  return (
    <>
      <DataTable label="Versions" rows={rows} rowKey={entryId} columns={columns} empty="No versions" />
      {promoting && <MakeCurrent bucket={bucket} entry={promoting} onClose={() => setPromoting(undefined)} />}
      {deleting && (
        <DeleteDialog
          bucket={bucket}
          targets={[deleting]}
          versions
          onClose={() => setDeleting(undefined)}
          onDeleted={() => deleting.versionId === object.versionId && navigate(objectHref(bucket, key))}
        />
      )}
    </>
  );
}

function VersionPanel({ object }: { object: ObjectRef }) {
  const { bucket, key } = object;
  const [cursor, setCursor] = useState<Cursor>({ page: "", pageVersion: "" });
  const listing = useBucketQuery(bucket, ["versions", key, cursor], (signal) => listVersions(object, cursor, signal));
  return (
    <Panel title="Versions">
      <QueryState query={listing} right="s3:ListBucketVersions">
        {({ entries }) => <VersionTable object={object} rows={entries} />}
      </QueryState>
      {(cursor.page || listing.data?.next) && (
        <Pager
          summary={`${plural(listing.data?.entries.length ?? 0, "version")} on this page`}
          {...pagerHandlers(objectHref(bucket, key), cursor, listing.data?.next, setCursor)}
        />
      )}
    </Panel>
  );
}

/** Nothing in a bucket that is known to be unversioned. */
export function Versions({ object }: { object: ObjectRef }) {
  const versioning = useVersioning(object.bucket);
  return versioning.isPending || versioning.data === "Off" ? null : <VersionPanel object={object} />;
}
