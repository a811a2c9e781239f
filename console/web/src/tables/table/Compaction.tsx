// "Compact now", and the progress of the table's jobs.
import { useMutation, useQuery } from "@tanstack/react-query";
import { Combine } from "lucide-react";

import {
  admin,
  ErrorNotice,
  formatCount,
  isDenied,
  isNotFound,
  Notice,
  Panel,
  ProgressBar,
  WriteButton,
} from "../../shared";
import { jobName } from "../data/jobs";
import { qualifiedName, type TableName } from "../data/names";
import { useReload } from "../data/queries";
import type { JobRequest, RunningJob } from "../data/types";
import { JobResult, OUTCOMES } from "./JobResult";

const POLL_MS = 700;
const RESULT_TITLES = {
  changed: "Compaction finished",
  unchanged: "Nothing was compacted",
  failed: "Compaction failed",
};

export interface Compaction {
  start: () => void;
  isBusy: boolean;
  request: JobRequest | undefined;
  startError: unknown;
  pollError: unknown;
}

export function useCompaction(table: TableName): Compaction {
  const reload = useReload(table);
  const started = useMutation({
    mutationFn: () => admin.post<{ request: string }>("tables/compact", { table: qualifiedName(table) }),
  });
  const id = started.data?.request;
  const polled = useQuery({
    queryKey: ["table-request", id],
    queryFn: async ({ signal }) => {
      const request = await admin.get<JobRequest>(`tables/requests/${id}`, undefined, signal);
      // The result appears together with the new figures.
      if (request.state === "done") await reload();
      return request;
    },
    enabled: ({ state }) => id !== undefined && state.data?.state !== "done",
    refetchInterval: ({ state }) => (isDenied(state.error) || isNotFound(state.error) ? false : POLL_MS),
  });
  const isBusy = started.isPending || (id !== undefined && polled.data?.state !== "done" && !polled.error);
  const start = () => {
    if (!isBusy) started.mutate();
  };
  return { start, isBusy, request: polled.data, startError: started.error, pollError: polled.error };
}

export function CompactButton({ compaction }: { compaction: Compaction }) {
  // A disabled button would lose the focus.
  const busy = compaction.isBusy || undefined;
  return (
    <WriteButton
      leftSection={<Combine size={16} />}
      aria-disabled={busy}
      data-disabled={busy}
      onClick={compaction.start}
    >
      Compact now
    </WriteButton>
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
  compaction: Compaction;
  /** The job that the table's status shows, which anyone may have started. */
  running: RunningJob | null | undefined;
}

export function JobProgress({ compaction, running }: JobProgressProps) {
  const { isBusy, request } = compaction;
  if (isBusy) {
    const label = request?.state === "running" ? "Compacting" : "Compaction is waiting for a free node";
    return <Progress label={label} progress={request?.progress} />;
  }
  const result = request?.result;
  return (
    <>
      <ErrorNotice error={compaction.startError} right="firn:CompactTable" />
      <ErrorNotice error={compaction.pollError} right="firn:GetTableRequest" />
      {result && (
        <Notice tone={OUTCOMES[result.outcome].tone} title={RESULT_TITLES[result.outcome]}>
          <JobResult reason={result.reason} skipped={result.skipped} />
        </Notice>
      )}
      {running && <Progress label={`${jobName(running.job)} is running`} progress={running.progress} />}
    </>
  );
}
