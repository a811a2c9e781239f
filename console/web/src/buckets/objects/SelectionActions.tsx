import { Button, Group } from "@mantine/core";
import { Copy, Download, FolderInput, Pencil, Trash2 } from "lucide-react";

import { useAllowed, WriteButton } from "../../shared";
import type { Entry } from "../api/listing";
import type { Place } from "../links";
import type { Verb } from "./RelocateDialog";
import { type EntryRights, useHasDestination, writeNeed } from "./rights";

const ICONS = { Copy, Move: FolderInput, Rename: Pencil };

interface SelectionActionsProps {
  bucket: string;
  place: Required<Place>;
  entries: Entry[];
  rights: EntryRights;
  onDownload: () => void;
  onRelocate: (verb: Verb) => void;
  onDelete: () => void;
}

/** Versions can only be deleted. */
export function SelectionActions({ bucket, place, entries, rights, ...on }: SelectionActionsProps) {
  const hasDestination = useHasDestination(bucket);
  const { writesHere } = useAllowed({ writesHere: writeNeed(bucket, place.prefix) });
  // An object whose key is that of its folder has no name in it.
  const reads = !place.versions && entries.every((entry) => rights.mayRead(entry) && entry.key !== place.prefix);
  const deletes = entries.every(rights.mayDelete);
  const relocate = (verb: Verb) => {
    const Icon = ICONS[verb];
    return (
      <WriteButton variant="default" leftSection={<Icon size={16} />} onClick={() => on.onRelocate(verb)}>
        {verb}
      </WriteButton>
    );
  };
  return (
    <Group gap="xs" role="group" aria-label="Selection">
      {reads && (
        <Button variant="default" leftSection={<Download size={16} />} onClick={on.onDownload}>
          Download as ZIP
        </Button>
      )}
      {reads && hasDestination && relocate("Copy")}
      {reads && deletes && hasDestination && relocate("Move")}
      {reads && deletes && writesHere && entries.length === 1 && relocate("Rename")}
      {deletes && (
        <WriteButton color="red" variant="light" leftSection={<Trash2 size={16} />} onClick={on.onDelete}>
          Delete {entries.length} selected
        </WriteButton>
      )}
    </Group>
  );
}
