import type { TableStatus } from "./types";

const JOB_NAMES: Record<string, string> = {
  compact: "Compaction",
  expire: "Snapshot expiry",
  orphans: "Orphan removal",
  "empty-trash": "Trash emptying",
  "restore-trash": "Trash restore",
  tier: "Tiering",
  retain: "Row retention",
};

export function jobName(job: string | undefined): string {
  return job === undefined ? "Maintenance" : (JOB_NAMES[job] ?? job);
}

export interface Health {
  tone: "good" | "warning" | "bad" | "neutral" | "info";
  label: string;
  reason: string;
}

/** The most urgent fact about a table. */
export function healthOf({ files, ...status }: TableStatus): Health {
  if (files && files.data_files === undefined) {
    return { tone: "bad", label: "Unreadable", reason: files.error ?? files.reason ?? "" };
  }
  if (status.obstacle) return { tone: "warning", label: "Not maintained", reason: status.obstacle };
  for (const [job, { last }] of Object.entries(status.jobs)) {
    if (last?.outcome === "failed") return { tone: "bad", label: `${jobName(job)} failed`, reason: last.reason };
  }
  if (status.fully_pinned !== undefined && !status.guard) {
    return { tone: "warning", label: "Guard off", reason: "S3 requests can delete or overwrite the table's files." };
  }
  const reason = files?.reason ?? "";
  if (status.running?.waiting_for) {
    const { job, waiting_for } = status.running;
    return { tone: "info", label: `${jobName(job)} waiting`, reason: `Waiting for ${waiting_for}.` };
  }
  if (status.running) return { tone: "info", label: `${jobName(status.running.job)} running`, reason };
  if (files?.due) return { tone: "warning", label: "Compaction due", reason };
  if (files?.held_files) return { tone: "info", label: "Compaction waiting", reason };
  if (files?.snapshot_id === null) return { tone: "neutral", label: "Empty", reason };
  return { tone: "good", label: "Healthy", reason: `No compaction is due. ${reason}` };
}

/** When the job runs next, or null if it is not scheduled. A queued check of the table may start a compaction. */
export function nextRun(status: TableStatus, job: string): number | null {
  const checked = job === "compact" && !status.obstacle && status.policy.compaction?.value === "on";
  const times = [status.jobs[job]?.due_unix_ms, checked ? status.check_unix_ms : null].filter((time) => time != null);
  return times.length > 0 && status.automatic ? Math.min(...times) : null;
}
