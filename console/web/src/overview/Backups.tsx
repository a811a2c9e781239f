import {
  type Column,
  DataTable,
  Facts,
  formatDuration,
  ManualLink,
  Panel,
  plural,
  StatusBadge,
  Time,
  type Tone,
  UserText,
} from "../shared";
import type { BucketBackup, Status } from "./status";

function MetadataState({ status: { backup, notices } }: { status: Status }) {
  // A status without notices has no state of the backups either.
  if (!backup) return notices ? "Off" : "Unknown";
  return (
    <>
      {backup.last ? `${formatDuration(backup.last.age_seconds * 1000)} old` : "None yet"}; every{" "}
      {formatDuration(backup.interval_seconds * 1000)} to <UserText text={backup.target} />
    </>
  );
}

/** The health list has the cause of each warning. */
function stateOf(backup: BucketBackup, isLagging: boolean): [Tone, string] {
  if (backup.last_error) return ["warning", "Failing"];
  if (isLagging) return ["warning", "Lagging"];
  if (!backup.complete) return ["info", "Copying"];
  if (backup.skipped_objects > 0) return ["warning", "Incomplete"];
  if (backup.expiry_problem) return ["warning", "Wrong expiry"];
  return backup.compared_objects === null ? ["good", "OK"] : ["info", "Comparing"];
}

export function Backups({ status }: { status: Status }) {
  const buckets = status.bucket_backups;
  const lagging = status.problems?.filter(({ code }) => code === "bucket_backup_lagging").map(({ subject }) => subject);
  const columns: Column<BucketBackup>[] = [
    { header: "Bucket", cell: ({ bucket }) => <UserText text={bucket} /> },
    {
      header: "Newest point",
      cell: ({ newest_point: point }) => (point ? <Time ms={Date.parse(point)} relative /> : "None yet"),
    },
    { header: "Lag", cell: ({ lag_seconds: lag }) => (lag > 0 ? formatDuration(lag * 1000) : "None"), nowrap: true },
    {
      header: "State",
      cell: (backup) => {
        const [tone, state] = stateOf(backup, !!lagging?.includes(backup.bucket));
        return <StatusBadge tone={tone}>{state}</StatusBadge>;
      },
    },
  ];
  return (
    <Panel title="Backups" actions={<ManualLink page="guides/back-up-and-restore.md">Back up and restore</ManualLink>}>
      <Facts
        items={[
          ["Metadata", <MetadataState status={status} />],
          ["Buckets", !buckets ? "Unknown" : buckets.length > 0 ? `On for ${plural(buckets.length, "bucket")}` : "Off"],
        ]}
      />
      {!!buckets?.length && (
        <DataTable
          label="Bucket backups"
          rows={buckets}
          rowKey={({ bucket }) => bucket}
          columns={columns}
          maxHeight={280}
        />
      )}
    </Panel>
  );
}
