import { Checkbox } from "@mantine/core";
import { Download, File, FileX, Folder, Share2 } from "lucide-react";
import { useState } from "react";

import { type Column, DataTable, formatBytes, TextLink, Time, UserText, visibleText } from "../../shared";
import { type Entry, entryId } from "../api/listing";
import classes from "../buckets.module.css";
import { IconButton } from "../IconButton";
import { bucketHref, objectHref, type Place } from "../links";
import { EntryActions } from "./EntryActions";
import type { EntryRights } from "./rights";
import { ShareDialog } from "./ShareDialog";
import { shortVersion, VersionLabel } from "./VersionLabel";

const ICONS = { folder: Folder, object: File, marker: FileX };

interface ObjectTableProps {
  bucket: string;
  place: Required<Place>;
  rows: Entry[];
  rights: EntryRights;
  selected: Set<string>;
  onSelect: (ids: Set<string>) => void;
  onDownload: (entries: Entry[]) => void;
  onDelete: (entries: Entry[]) => void;
}

function nameIn(place: Required<Place>, { key }: Entry): string {
  return key.slice(place.prefix.length) || "./";
}

function labelIn(place: Required<Place>, entry: Entry): string {
  return visibleText(nameIn(place, entry)) + (entry.versionId ? `, version ${shortVersion(entry.versionId)}` : "");
}

function EntryLink({ bucket, place, rights, entry }: ObjectTableProps & { entry: Entry }) {
  const { kind, key, versionId } = entry;
  const Icon = ICONS[kind];
  const name = <UserText text={nameIn(place, entry)} />;
  const href =
    kind === "folder"
      ? bucketHref(bucket, { prefix: key, versions: place.versions })
      : objectHref(bucket, key, kind === "object" ? versionId : undefined);
  return (
    <div className={classes.entry}>
      <Icon size={16} />
      {kind === "folder" || rights.mayRead(entry) ? <TextLink href={href}>{name}</TextLink> : name}
    </div>
  );
}

function selectionColumn({ place, rows, selected, onSelect }: ObjectTableProps): Column<Entry> {
  const count = rows.filter((entry) => selected.has(entryId(entry))).length;
  const toggle = (id: string) => {
    const ids = new Set(selected);
    if (!ids.delete(id)) ids.add(id);
    onSelect(ids);
  };
  return {
    width: 36,
    header: (
      <Checkbox
        size="xs"
        aria-label="Select all on this page"
        checked={count === rows.length}
        indeterminate={count > 0 && count < rows.length}
        onChange={() => onSelect(new Set(count === rows.length ? [] : rows.map(entryId)))}
      />
    ),
    cell: (entry) => (
      <Checkbox
        size="xs"
        aria-label={`Select ${labelIn(place, entry)}`}
        checked={selected.has(entryId(entry))}
        onChange={() => toggle(entryId(entry))}
      />
    ),
  };
}

export function ObjectTable(props: ObjectTableProps) {
  const { bucket, place, rows, rights, onDownload, onDelete } = props;
  const [sharing, setSharing] = useState<Entry>();
  const actions = (entry: Entry) => (
    <EntryActions {...{ bucket, entry, rights }} label={labelIn(place, entry)} onDelete={() => onDelete([entry])}>
      {entry.kind === "folder" && !place.versions && rights.mayRead(entry) && (
        <IconButton icon={Download} label={`Download ${labelIn(place, entry)}`} onClick={() => onDownload([entry])} />
      )}
      {entry.kind === "object" && rights.mayRead(entry) && (
        <IconButton icon={Share2} label={`Share ${labelIn(place, entry)}`} onClick={() => setSharing(entry)} />
      )}
    </EntryActions>
  );
  const version: Column<Entry> = { header: "Version", cell: (entry) => <VersionLabel entry={entry} /> };
  const columns: Column<Entry>[] = [
    selectionColumn(props),
    { header: "Name", cell: (entry) => <EntryLink {...props} entry={entry} /> },
    ...(place.versions ? [version] : []),
    { header: "Size", align: "right", cell: ({ size }) => size !== undefined && formatBytes(size) },
    { header: "Modified", wide: true, width: 170, cell: ({ modifiedMs }) => modifiedMs && <Time ms={modifiedMs} /> },
    { header: "Storage class", wide: true, width: 130, cell: ({ storageClass }) => storageClass },
    { header: "Actions", hiddenHeader: true, wide: true, width: 100, cell: actions },
  ];
  return (
    <>
      <DataTable label="Objects" rows={rows} rowKey={entryId} columns={columns} />
      {sharing && <ShareDialog object={{ bucket, ...sharing }} onClose={() => setSharing(undefined)} />}
    </>
  );
}
