import { Stack } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";

import {
  formatBytes,
  formatCount,
  isDenied,
  plural,
  ProgressBar,
  Stat,
  StatGrid,
  type Tone,
  useAdmin,
} from "../shared";
import { capacityOf } from "./capacity";
import type { Status } from "./status";

interface Usage {
  objects: number;
  bytes: number;
  buckets: { noncurrent_bytes: number; tiered_bytes: number }[];
}

export function useUsage() {
  return useAdmin<Usage>("usage", undefined, { refetchInterval: 30_000 });
}

export function fillTone(fraction: number): Tone {
  return fraction >= 0.95 ? "bad" : fraction >= 0.85 ? "warning" : "info";
}

function CapacityStats({ status }: { status: Status }) {
  const { used, total, roomForObjects } = capacityOf(status);
  const usedOfTotal = (
    <Stack gap={4}>
      of {formatBytes(total)}, with parity
      <ProgressBar bare label="Disk space used" value={used} max={total || 1} tone={fillTone(used / total)} />
    </Stack>
  );
  return (
    <>
      <Stat label="Disk space used" value={formatBytes(used)} hint={usedOfTotal} />
      <Stat
        label="Room for objects"
        value={formatBytes(roomForObjects)}
        hint={`estimated, with ${status.erasure} erasure coding`}
      />
    </>
  );
}

function UsageStats({ usage: { data, error } }: { usage: UseQueryResult<Usage> }) {
  if (!data || error) {
    const hint = isDenied(error) ? "needs the right firn:GetUsage" : error ? "the request failed" : "loading";
    return <Stat label="Objects" value="–" hint={hint} />;
  }
  const noncurrent = data.buckets.reduce((sum, bucket) => sum + bucket.noncurrent_bytes, 0);
  const tiered = data.buckets.reduce((sum, bucket) => sum + bucket.tiered_bytes, 0);
  const notes = [
    noncurrent > 0 ? `plus ${formatBytes(noncurrent)} in older versions` : "in current versions",
    ...(tiered > 0 ? [`${formatBytes(tiered)} in tiers`] : []),
  ];
  return (
    <>
      <Stat label="Objects" value={formatCount(data.objects)} hint={`in ${plural(data.buckets.length, "bucket")}`} />
      <Stat label="Object data" value={formatBytes(data.bytes)} hint={notes.join("; ")} />
    </>
  );
}

export function Totals({ status, usage }: { status?: Status; usage: UseQueryResult<Usage> }) {
  return (
    <StatGrid>
      <UsageStats usage={usage} />
      {status && <CapacityStats status={status} />}
    </StatGrid>
  );
}
