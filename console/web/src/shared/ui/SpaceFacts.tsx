import { formatBytes } from "../text/format";
import { Facts } from "./Panel";

const PARTS = {
  live_bytes: "Live table data",
  history_bytes: "Table history",
  metadata_bytes: "Metadata files",
  trash_bytes: "Trash",
  other_bytes: "Other objects",
  noncurrent_bytes: "Old versions",
  upload_bytes: "Open uploads",
} as const;

/** The field `space` of a table or a bucket. */
export type Space = Partial<Record<keyof typeof PARTS, number>> & { error?: string };

export function SpaceFacts({ space }: { space: Space }) {
  const parts = Object.entries(PARTS).flatMap(([field, label]) => {
    const bytes = space[field as keyof typeof PARTS];
    return bytes === undefined ? [] : [[label, formatBytes(bytes)] as [string, string]];
  });
  return <Facts items={space.error === undefined ? parts : [["Unknown", space.error]]} />;
}
