import { ActionIcon, Group } from "@mantine/core";
import { Download, Trash2 } from "lucide-react";
import type { ReactNode } from "react";

import type { Entry } from "../api/listing";
import { objectUrl } from "../api/objects";
import { IconButton } from "../IconButton";
import { nameOf } from "../links";
import type { EntryRights } from "./rights";

interface EntryActionsProps {
  bucket: string;
  entry: Entry;
  rights: EntryRights;
  /** Tells the buttons of this row from those of the others. */
  label: string;
  onDelete: () => void;
  children?: ReactNode;
}

export function EntryActions({ bucket, entry, rights, label, onDelete, children }: EntryActionsProps) {
  return (
    <Group gap={2} justify="flex-end" wrap="nowrap" my={-3}>
      {children}
      {entry.kind === "object" && rights.mayRead(entry) && (
        <ActionIcon
          component="a"
          href={objectUrl({ bucket, ...entry })}
          download={nameOf(entry.key)}
          variant="subtle"
          color="gray"
          size={26}
          aria-label={`Download ${label}`}
          title={`Download ${label}`}
        >
          <Download size={16} />
        </ActionIcon>
      )}
      {rights.mayDelete(entry) && <IconButton writes icon={Trash2} label={`Delete ${label}`} onClick={onDelete} />}
    </Group>
  );
}
