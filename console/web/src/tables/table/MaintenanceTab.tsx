import { Text } from "@mantine/core";

import {
  type Column,
  DataTable,
  formatDuration,
  isDenied,
  Panel,
  QueryState,
  StatusBadge,
  Time,
  UserText,
} from "../../shared";
import { jobName, nextRun } from "../data/jobs";
import type { TableName } from "../data/names";
import { useTableHistory } from "../data/queries";
import type { JobRecord, TableStatus } from "../data/types";
import { HoldsPanel } from "./HoldsPanel";
import { JobResult, OUTCOMES } from "./JobResult";
import { PolicyPanel } from "./PolicyPanel";
import { RowRetentionPanel } from "./RowRetentionPanel";
import type { TabProps } from "./tab";
import { TrashPanel } from "./TrashPanel";

/** The job's status, unless it only repeats the result of the last run. */
function reasonOf(status: TableStatus, job: string): string | undefined {
  const state = status.jobs[job];
  return state?.status === state?.last?.reason ? undefined : state?.status;
}

export function NextRun({ status, job, explained }: { status: TableStatus; job: string; explained?: boolean }) {
  const due = nextRun(status, job);
  const reason = reasonOf(status, job);
  let when;
  if (status.running?.job === job) when = status.running.waiting_for ? "Waiting" : "Running";
  else if (due !== null) when = due <= status.now_unix_ms ? "As soon as a node is free" : <Time ms={due} relative />;
  else when = job === "compact" && reason === undefined ? "After the next commit" : "Not scheduled";
  return (
    <>
      {when}
      {explained && reason && (
        <Text component="div" c="dimmed">
          <UserText text={reason} />
        </Text>
      )}
    </>
  );
}

function Why({ status, job }: { status: TableStatus; job: string }) {
  const { files } = status;
  const plan = job === "compact" ? files?.reason : undefined;
  const reason = plan === undefined ? status.jobs[job]?.status : reasonOf(status, job);
  return (
    <>
      {plan !== undefined && plan !== reason && (
        <div>
          <JobResult reason={plan} skipped={files?.skipped} />
        </div>
      )}
      {reason && <UserText text={reason} />}
    </>
  );
}

function Schedule({ status }: { status: TableStatus }) {
  const lastRun = (job: string) => {
    const last = status.jobs[job]?.last;
    return last ? <Time ms={last.finished_unix_ms} relative /> : "Never";
  };
  const columns: Column<string>[] = [
    { header: "Job", cell: (job) => jobName(job) },
    { header: "Last run", cell: lastRun, wide: true },
    { header: "Next run", cell: (job) => <NextRun status={status} job={job} /> },
    { header: "Why", cell: (job) => <Why status={status} job={job} />, width: "50%" },
  ];
  return <DataTable label="Schedule" rows={Object.keys(status.jobs)} rowKey={(job) => job} columns={columns} />;
}

const HISTORY_COLUMNS: Column<JobRecord>[] = [
  { header: "Finished", cell: (run) => <Time ms={run.finished_unix_ms} relative /> },
  { header: "Job", cell: (run) => jobName(run.job) },
  { header: "Started by", cell: (run) => (run.manual ? "Request" : "Schedule"), wide: true },
  {
    header: "Duration",
    cell: (run) => formatDuration(run.finished_unix_ms - run.started_unix_ms),
    align: "right",
    wide: true,
  },
  {
    header: "Result",
    cell: ({ outcome, reason, skipped }) => (
      <>
        <StatusBadge tone={OUTCOMES[outcome].tone}>{OUTCOMES[outcome].label}</StatusBadge>{" "}
        <JobResult reason={reason} skipped={skipped} />
      </>
    ),
    width: "50%",
  },
];

function History({ table }: { table: TableName }) {
  const query = useTableHistory(table);
  if (isDenied(query.error)) return null;
  return (
    <Panel title="History" description="Automatic runs that found nothing to do are not listed.">
      <QueryState query={query}>
        {({ history }) => (
          <DataTable
            label="History"
            rows={history}
            rowKey={(_, index) => index}
            columns={HISTORY_COLUMNS}
            empty="Maintenance has not changed this table yet."
            maxHeight={420}
          />
        )}
      </QueryState>
    </Panel>
  );
}

export function MaintenanceTab({ table, status, jobs }: Omit<TabProps, "loaded">) {
  if (isDenied(status.error)) return <History table={table} />;
  const trash = status.data?.trash;
  return (
    <>
      <Panel title="Schedule">
        <QueryState query={status}>{(data) => <Schedule status={data} />}</QueryState>
      </Panel>
      <HoldsPanel holds={status.data?.files?.holds ?? []} />
      {trash && <TrashPanel table={table} trash={trash} jobs={jobs} />}
      <History table={table} />
      {status.data?.fully_pinned !== undefined && <RowRetentionPanel table={table} policy={status.data.policy} />}
      <PolicyPanel place={table} query={status} />
    </>
  );
}
