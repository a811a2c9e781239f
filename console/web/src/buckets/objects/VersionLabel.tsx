import { Code, Group } from "@mantine/core";

import { StatusBadge, TextLink } from "../../shared";
import type { Entry } from "../api/listing";

/** The start of an id is the same in versions of about the same time. */
export function shortVersion(id: string): string {
  return id.length > 8 ? `…${id.slice(-8)}` : id;
}

export function labelOf({ key, versionId }: { key: string; versionId?: string }): string {
  return versionId ? `${key} (version ${shortVersion(versionId)})` : key;
}

export function VersionLabel({ entry, href }: { entry: Entry; href?: string }) {
  if (entry.versionId === undefined) return null;
  const id = shortVersion(entry.versionId);
  return (
    <Group gap={6} title={entry.versionId}>
      {href ? <TextLink href={href}>{id}</TextLink> : <Code>{id}</Code>}
      {entry.kind === "marker" && <StatusBadge tone="warning">Delete marker</StatusBadge>}
      {entry.isLatest && <StatusBadge tone="info">Current</StatusBadge>}
    </Group>
  );
}
