// Requests for a table's jobs.
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";

import { admin, isDenied, isNotFound, type Query } from "../../shared";
import { qualifiedName, type TableName } from "./names";
import { useReload } from "./queries";
import type { JobRequest } from "./types";

const POLL_MS = 700;

export type RequestedJob = "compact" | "expire" | "empty-trash" | "restore-trash";

export const JOB_RIGHTS: Record<RequestedJob, string> = {
  compact: "firn:CompactTable",
  expire: "firn:ExpireTableSnapshots",
  "empty-trash": "firn:EmptyTableTrash",
  "restore-trash": "firn:RestoreTableTrash",
};

export interface JobRequests {
  table: TableName;
  /** Resolves when the server has queued the job. */
  start: (job: RequestedJob, options?: Query) => Promise<void>;
  /** The job that was started last, and its state. */
  job: RequestedJob | undefined;
  request: JobRequest | undefined;
  isBusy: boolean;
  pollError: unknown;
}

/** Starts jobs, and follows the last one until it is done. */
export function useJobRequests(table: TableName): JobRequests {
  const reload = useReload(table);
  const [last, setLast] = useState<{ job: RequestedJob; id?: string }>();
  const started = useMutation({
    mutationFn: ({ job, options }: { job: RequestedJob; options?: Query }) =>
      admin.post<{ request: string }>(`tables/${job}`, { table: qualifiedName(table), ...options }),
    onMutate: ({ job }) => setLast({ job }),
    onSuccess: ({ request }, { job }) => setLast({ job, id: request }),
  });
  const id = last?.id;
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
  return {
    table,
    start: async (job, options) => void (await started.mutateAsync({ job, options })),
    job: last?.job,
    request: polled.data,
    isBusy: started.isPending || (id !== undefined && polled.data?.state !== "done" && !polled.error),
    pollError: polled.error,
  };
}
