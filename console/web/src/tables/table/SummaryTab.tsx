import { Text } from "@mantine/core";

import {
  Facts,
  formatBytes,
  formatCount,
  isDenied,
  Panel,
  PanelGrid,
  plural,
  QueryState,
  SpaceFacts,
  Stat,
  StatGrid,
  TextLink,
  Time,
  UserText,
} from "../../shared";
import { SizeHistogram } from "../charts/SizeHistogram";
import { SnapshotChart } from "../charts/SnapshotChart";
import { tableHref, type TableName } from "../data/names";
import { useTableFiles, useTableHistory } from "../data/queries";
import { currentSnapshot, summaryCount, summaryTotals } from "../data/snapshots";
import type { CompactionPlan, LoadedTable, TableFiles, TableStatus } from "../data/types";
import { HotAndCold } from "./HotAndCold";
import { JobResult } from "./JobResult";
import { NextRun } from "./MaintenanceTab";
import type { TabProps } from "./tab";

interface FiguresProps {
  loaded: LoadedTable;
  files: TableFiles | undefined;
  plan: CompactionPlan | undefined;
}

/** Prefers the manifests' figures to those that the last writer stated. */
function Figures({ loaded, files, plan }: FiguresProps) {
  const stated = summaryTotals(loaded.metadata);
  const count = files?.data_files ?? plan?.data_files ?? stated.files;
  const bytes = files?.data_bytes ?? plan?.data_bytes ?? stated.bytes;
  const records = files?.records ?? plan?.records ?? stated.records;
  const deletes = files?.delete_files ?? summaryCount(currentSnapshot(loaded.metadata), "total-delete-files");
  return (
    <StatGrid>
      <Stat
        label="Data files"
        value={count === undefined ? "–" : formatCount(count)}
        hint={plan?.small_files !== undefined && `${formatCount(plan.small_files)} small`}
      />
      <Stat
        label="Size"
        value={bytes === undefined ? "–" : formatBytes(bytes)}
        hint={bytes !== undefined && count ? `${formatBytes(bytes / count)} per file` : undefined}
      />
      <Stat
        label="Rows"
        value={records === undefined ? "–" : formatCount(Number(records))}
        hint={deletes ? `before ${plural(deletes, "delete file")}` : undefined}
      />
      {files?.partitions.count !== undefined && <Stat label="Partitions" value={formatCount(files.partitions.count)} />}
      <Stat
        label="Snapshots"
        value={formatCount(loaded.snapshots)}
        hint={
          <>
            changed <Time ms={loaded.metadata["last-updated-ms"]} relative />
          </>
        }
      />
    </StatGrid>
  );
}

function CompactionFacts({ table, status }: { table: TableName; status: TableStatus }) {
  const last = useTableHistory(table).data?.history.find((run) => run.job === "compact" && run.outcome === "changed");
  const { files: plan, advice } = status;
  const overlap = Object.entries(plan?.overlap ?? {}).map(
    ([column, files]) => `${files.toFixed(1)} files for a value of ${column}`,
  );
  return (
    <Facts
      items={[
        plan?.reason !== undefined && ["Now", <JobResult reason={plan.reason} skipped={plan.skipped} />],
        ["Next run", <NextRun status={status} job="compact" explained />],
        overlap.length > 0 && ["Overlap", <UserText text={overlap.join(", ")} />],
        !!plan?.appended_bytes && [
          "Rewritten",
          `${((plan.rewritten_bytes ?? 0) / plan.appended_bytes).toFixed(1)} bytes for each byte appended`,
        ],
        advice && [
          "Advice",
          <UserText text={advice.text + (advice.cluster_by ? ` Best: cluster by ${advice.cluster_by}.` : "")} />,
        ],
        last && [
          "Last change",
          <>
            <Time ms={last.finished_unix_ms} relative />
            <Text component="div" c="dimmed">
              <JobResult reason={last.reason} />
            </Text>
          </>,
        ],
      ]}
    />
  );
}

export function SummaryTab({ table, status, loaded }: TabProps) {
  const files = useTableFiles(table);
  const plan = status.data?.files;
  const link = (tab: string, text: string) => <TextLink href={tableHref(table, tab)}>{text}</TextLink>;
  return (
    <>
      <Figures loaded={loaded} files={files.error ? undefined : files.data} plan={plan} />
      <Panel title="Data files by snapshot" actions={link("snapshots", "All snapshots")}>
        <SnapshotChart metadata={loaded.metadata} />
      </Panel>
      <PanelGrid>
        {!isDenied(files.error) && (
          <>
            <Panel title="File sizes">
              <QueryState query={files}>
                {({ sizes }) => <SizeHistogram sizes={sizes} targetBytes={plan?.target_file_bytes} />}
              </QueryState>
            </Panel>
            <Panel title="Hot and cold data">
              <QueryState query={files}>{(data) => <HotAndCold files={data} status={status.data} />}</QueryState>
            </Panel>
          </>
        )}
        {!isDenied(status.error) && (
          <Panel title="Compaction" actions={link("maintenance", "All maintenance")}>
            <QueryState query={status}>{(data) => <CompactionFacts table={table} status={data} />}</QueryState>
          </Panel>
        )}
        {status.data?.space && (
          <Panel title="Space">
            <SpaceFacts space={status.data.space} />
          </Panel>
        )}
      </PanelGrid>
    </>
  );
}
