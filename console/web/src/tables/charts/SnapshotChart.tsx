import { EmptyState, formatCount, formatTime, plural, Time, toneFill, visibleText } from "../../shared";
import { idOf, isFirnCompaction, mainBranch, operationOf, summaryCount } from "../data/snapshots";
import type { Snapshot, TableMetadata } from "../data/types";
import classes from "./charts.module.css";
import { Legend } from "./Legend";

const SNAPSHOTS_MAX = 100;

const APPEND = { label: "Append", color: toneFill("info") };
const OTHER = { label: "Overwrite, delete or replace", color: "var(--firn-third)" };
const BY_FIRN = { label: "Compaction by Firn", color: toneFill("good") };

function kindOf(snapshot: Snapshot) {
  if (isFirnCompaction(snapshot)) return BY_FIRN;
  return operationOf(snapshot) === "append" ? APPEND : OTHER;
}

const filesOf = (snapshot: Snapshot) => summaryCount(snapshot, "total-data-files");

function describe(snapshot: Snapshot): string {
  const operation = isFirnCompaction(snapshot) ? "compaction by Firn" : visibleText(operationOf(snapshot));
  const files = filesOf(snapshot);
  const total = files === undefined ? "" : `, ${plural(files, "data file")}`;
  return `${formatTime(snapshot["timestamp-ms"])}: ${operation}${total}`;
}

/** One column for each of the latest snapshots of the main branch. The Snapshots tab has the same data as a table. */
export function SnapshotChart({ metadata }: { metadata: TableMetadata }) {
  const snapshots = mainBranch(metadata, SNAPSHOTS_MAX);
  const [first, last] = [snapshots[0], snapshots.at(-1)];
  if (!first || !last) return <EmptyState title="The table has no snapshot yet." />;
  const counts = snapshots.flatMap((snapshot) => filesOf(snapshot) ?? []);
  if (counts.length === 0) return <EmptyState title="The table's writers did not record file counts." />;
  const most = Math.max(1, ...counts);
  const summary =
    `${plural(snapshots.length, "snapshot")} of the main branch, with ${formatCount(Math.min(...counts))} to ` +
    `${plural(Math.max(...counts), "data file")} and ` +
    `${plural(snapshots.filter(isFirnCompaction).length, "compaction")} by Firn.`;
  return (
    <>
      <div className={classes.timeline}>
        <div className={classes.scale} aria-hidden>
          <span>{formatCount(most)}</span>
          <span>0</span>
        </div>
        <div className={classes.snapshots} role="img" aria-label={summary}>
          {snapshots.map((snapshot) => (
            <div key={idOf(snapshot)} title={describe(snapshot)}>
              <div
                className={classes.column}
                data-marked={isFirnCompaction(snapshot) || undefined}
                style={{ height: `${(100 * (filesOf(snapshot) ?? 0)) / most}%`, background: kindOf(snapshot).color }}
              />
            </div>
          ))}
        </div>
        <div className={classes.period}>
          <Time ms={first["timestamp-ms"]} />
          {first !== last && <Time ms={last["timestamp-ms"]} />}
        </div>
      </div>
      <Legend items={[APPEND, OTHER, BY_FIRN].filter((kind) => snapshots.some((each) => kindOf(each) === kind))} />
    </>
  );
}
