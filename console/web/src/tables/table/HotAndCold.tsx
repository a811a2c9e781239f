import { Text } from "@mantine/core";

import { plural, Time, toneFill, visibleText } from "../../shared";
import { ShareBar } from "../charts/ShareBar";
import type { TableFiles, TableStatus } from "../data/types";

const HOT = toneFill("info");
const COLD = toneFill("neutral");

export function HotAndCold({ files, status }: { files: TableFiles; status: TableStatus | undefined }) {
  const coldFiles = files.tiers.reduce((sum, tier) => sum + tier.files, 0);
  const history = status?.tiering;
  return (
    <>
      <ShareBar
        label="Current snapshot"
        parts={[
          {
            label: "Hot, on drives",
            bytes: files.data_bytes - files.tiered_bytes,
            note: plural(files.data_files - coldFiles, "file"),
            color: HOT,
          },
          ...files.tiers.map(({ tier, bytes, files }) => ({
            label: `Cold, in ${visibleText(tier)}`,
            bytes,
            note: plural(files, "file"),
            color: COLD,
          })),
        ]}
      />
      {history && (
        <ShareBar
          label="All snapshots"
          note={
            <>
              counted <Time ms={history.scanned_unix_ms} relative />
            </>
          }
          parts={[
            { label: "Hot, on drives", bytes: Math.max(0, history.data_bytes - history.tiered_bytes), color: HOT },
            { label: "Cold, in tiers", bytes: history.tiered_bytes, color: COLD },
          ]}
        />
      )}
      {!history && coldFiles === 0 && (
        <Text size="sm" c="dimmed">
          A lifecycle rule moves the files of old snapshots to a tier. A cold tier in the maintenance policy moves old
          partitions.
        </Text>
      )}
    </>
  );
}
