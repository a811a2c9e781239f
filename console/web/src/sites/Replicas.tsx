import { Box } from "@mantine/core";

import {
  type Column,
  FilteredTable,
  formatBytes,
  formatCount,
  formatDuration,
  Panel,
  plural,
  ProgressBar,
  Time,
  UserText,
} from "../shared";
import { Remark, StateBadge } from "./StateBadge";
import type { LocalBucket, Replica, ReplicatedBucket } from "./status";

interface Row extends Replica {
  bucket: ReplicatedBucket;
}

function SyncProgress({ row, sync }: { row: Row; sync: NonNullable<Replica["sync"]> }) {
  const { versions, bytes, total_versions, total_bytes } = sync;
  return (
    <>
      <ProgressBar
        bare
        label={`Sync of ${row.bucket.name} to ${row.site}`}
        value={total_bytes ? bytes : versions}
        max={total_bytes || (total_versions ?? undefined)}
      />
      <Remark>
        {total_versions === null || total_bytes === null
          ? `${plural(versions, "version")}, ${formatBytes(bytes)} copied`
          : `${formatCount(versions)} of ${plural(total_versions, "version")}, ${formatBytes(bytes)} of ${formatBytes(total_bytes)}`}
      </Remark>
    </>
  );
}

function describeLag(changes: number, bytes: number | null, seconds: number | null) {
  if (changes === 0) return "0 changes";
  const parts = [plural(changes, "change")];
  if (bytes !== null) parts.push(formatBytes(bytes));
  if (seconds !== null) parts.push(seconds < 1 ? "under 1 s" : formatDuration(seconds * 1000));
  return parts.join(", ");
}

/** A lag that is not known never appears as zero. */
function Lag({ row }: { row: Row }) {
  if (row.state === "in_sync") return "None";
  if (row.state === "unknown") {
    const { last_known_lag: known, backlog } = row;
    return (
      <>
        Unknown
        {row.unknown_since_unix_ms !== null && (
          <>
            {" "}
            since <Time ms={row.unknown_since_unix_ms} />
          </>
        )}
        {backlog && (
          <Remark>
            {backlog.sync_pending ? "A pending sync and" : "At most"}{" "}
            {describeLag(backlog.changes, backlog.bytes, backlog.seconds)}
          </Remark>
        )}
        {!!known?.changes && (
          <Remark>
            At least {plural(known.changes, "change")}, {formatBytes(known.bytes)}
          </Remark>
        )}
      </>
    );
  }
  if (row.sync) return <SyncProgress row={row} sync={row.sync} />;
  if (row.lag_changes === null) return "Unknown";
  return describeLag(row.lag_changes, row.lag_bytes, row.lag_seconds);
}

function State({ row }: { row: Row }) {
  return (
    <>
      <StateBadge state={row.state} />
      {/* The list of sites already explains a missing contact. */}
      {row.problem && row.state !== "unknown" && (
        <Box miw="11em">
          <Remark>
            <UserText text={row.problem} />
          </Remark>
        </Box>
      )}
      {!!row.holes && (
        <Remark>
          {plural(row.holes, "version")} skipped. <code>firn site verify</code> lists them.
        </Remark>
      )}
      {row.bucket.maintenance_paused && (
        <Remark>
          Table cleanup is paused. Run <code>firn site resume</code> at the writer.
        </Remark>
      )}
    </>
  );
}

const columns: Column<Row>[] = [
  { header: "Bucket", cell: (row) => <UserText text={row.bucket.name} />, nowrap: true },
  { header: "Writer", cell: (row) => <UserText text={row.bucket.writer} />, wide: true, nowrap: true },
  { header: "Replica", cell: (row) => <UserText text={row.site} />, nowrap: true },
  { header: "State", cell: (row) => <State row={row} /> },
  { header: "Lag", cell: (row) => <Lag row={row} />, width: "30%" },
];

export function Replicas({ buckets }: { buckets: ReplicatedBucket[] }) {
  // Replicas that are in sync come last, so that a problem is on the first page.
  const rows = buckets
    .flatMap((bucket) => bucket.replicas.map((replica) => ({ ...replica, bucket })))
    .sort((a, b) => Number(a.state === "in_sync") - Number(b.state === "in_sync"));
  return (
    <Panel
      title="Bucket replicas"
      description="The lag counts the missing changes, their bytes, and the age of the oldest."
    >
      <FilteredTable
        label="Replicas"
        rows={rows}
        rowKey={(row) => `${row.bucket.name}/${row.site}`}
        searchText={(row) => `${row.bucket.name} ${row.site} ${row.state.replaceAll("_", " ")}`}
        columns={columns}
        empty="No replicas"
      />
    </Panel>
  );
}

export function LocalBuckets({ buckets }: { buckets: LocalBucket[] }) {
  if (buckets.length === 0) return null;
  return (
    <Panel title="Not replicated" description="These buckets exist only at this site.">
      <FilteredTable
        label="Local buckets"
        rows={[...buckets].sort((a, b) => Number(b.returned) - Number(a.returned))}
        rowKey={(bucket) => bucket.name}
        searchText={(bucket) => bucket.name}
        columns={[
          { header: "Bucket", cell: (bucket) => <UserText text={bucket.name} />, nowrap: true },
          { header: "Reason", cell: (bucket) => <UserText text={bucket.reason} /> },
        ]}
      />
    </Panel>
  );
}
