// The buttons that start a table's jobs, and the progress of those jobs.
import type { ButtonProps } from "@mantine/core";

import { ErrorNotice, formatCount, IfAllowed, Notice, Panel, ProgressBar, WriteButton } from "../../shared";
import { jobName } from "../data/jobs";
import { need } from "../data/names";
import { JOB_RIGHTS, type JobRequests, type RequestedJob } from "../data/requests";
import type { JobRecord, RunningJob } from "../data/types";
import { JobResult, OUTCOMES } from "./JobResult";

const UNCHANGED: Record<RequestedJob, string> = {
  compact: "Nothing was compacted",
  expire: "Nothing expired",
  "empty-trash": "Nothing was deleted",
  "restore-trash": "Nothing was restored",
};

function resultTitle(job: RequestedJob, outcome: JobRecord["outcome"]): string {
  return outcome === "unchanged" ? UNCHANGED[job] : `${jobName(job)} ${outcome === "failed" ? "failed" : "finished"}`;
}

interface JobButtonProps extends ButtonProps {
  job: RequestedJob;
  jobs: JobRequests;
  onClick: () => void;
}

/** Appears with the job's right. Does nothing while a requested job runs: a disabled button would lose the focus. */
export function JobButton({ job, jobs, onClick, ...props }: JobButtonProps) {
  const busy = jobs.isBusy || undefined;
  return (
    <IfAllowed to={need(JOB_RIGHTS[job], jobs.table)}>
      <WriteButton {...props} aria-disabled={busy} data-disabled={busy} onClick={() => busy ?? onClick()} />
    </IfAllowed>
  );
}

function Progress({ label, progress }: { label: string; progress: RunningJob["progress"] }) {
  const detail = progress?.total && `${formatCount(progress.done)} of ${formatCount(progress.total)} ${progress.unit}`;
  return (
    <Panel>
      <ProgressBar label={label} value={progress?.done} max={progress?.total} detail={detail || undefined} />
    </Panel>
  );
}

interface JobProgressProps {
  jobs: JobRequests;
  /** The job that the table's status shows, which anyone may have started. While it waits, it has no progress. */
  running: RunningJob | null | undefined;
}

export function JobProgress({ jobs: { job, isBusy, request, pollError }, running }: JobProgressProps) {
  if (isBusy) {
    const state = request?.state === "running" ? "running" : "waiting for a free node";
    return <Progress label={`${jobName(job)} is ${state}`} progress={request?.progress} />;
  }
  const result = request?.result;
  return (
    <>
      <ErrorNotice error={pollError} right="firn:GetTableRequest" />
      {job && result && (
        <Notice tone={OUTCOMES[result.outcome].tone} title={resultTitle(job, result.outcome)}>
          <JobResult reason={result.reason} skipped={result.skipped} />
        </Notice>
      )}
      {running && !running.waiting_for && (
        <Progress label={`${jobName(running.job)} is running`} progress={running.progress} />
      )}
    </>
  );
}
