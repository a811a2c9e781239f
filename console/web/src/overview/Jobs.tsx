import { Button, Text } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import { useState } from "react";

import {
  capitalize,
  type Column,
  DataTable,
  formatAgo,
  formatCount,
  Panel,
  plural,
  ProgressBar,
  QueryState,
  StatusBadge,
  type Tone,
  useAdmin,
  UserText,
} from "../shared";

interface Job {
  name: string;
  node?: number;
  group: number | null;
  state: "running" | "waiting" | "backoff" | "standby" | "stopped";
  progress: { done: number; total: number };
  runs: number;
  failures: number;
  last_run: { result: string; reason: string; finished_unix_ms: number } | null;
}

interface JobList {
  jobs: Job[];
  now_unix_ms: number;
}

export function useJobs() {
  return useAdmin<JobList>("jobs", undefined, { refetchInterval: 10_000 });
}

const tones: Record<Job["state"], Tone> = {
  running: "info",
  waiting: "neutral",
  backoff: "bad",
  standby: "neutral",
  stopped: "neutral",
};

const isFailing = (job: Job) => job.state !== "standby" && job.last_run?.result === "failed";

/** Some jobs check for work twice a second. Catching one of them at that is no news. */
function isBusy({ state, progress, last_run: last }: Job, now: number): boolean {
  const isChecking = last?.result === "idle" && progress.total === 0 && now - last.finished_unix_ms < 10_000;
  return state === "running" && !isChecking;
}

function Result({ job: { name, state, progress, last_run: last } }: { job: Job }) {
  if (state === "running" && progress.total > 0) {
    const detail = `${formatCount(progress.done)} of ${formatCount(progress.total)}`;
    return <ProgressBar label={name} value={progress.done} max={progress.total} detail={detail} />;
  }
  return last ? <UserText text={last.reason ? `${last.result}: ${last.reason}` : last.result} /> : "–";
}

function columns({ jobs, now_unix_ms: now }: JobList): Column<Job>[] {
  const hasGroups = jobs.some((job) => !!job.group);
  return [
    { header: "Job", cell: (job) => (hasGroups && job.group !== null ? `${job.name} (group ${job.group})` : job.name) },
    {
      header: "State",
      cell: (job) => (
        <StatusBadge tone={isFailing(job) ? "bad" : tones[job.state]}>{capitalize(job.state)}</StatusBadge>
      ),
    },
    { header: "Runs", align: "right", wide: true, cell: (job) => formatCount(job.runs) },
    { header: "Failures", align: "right", wide: true, cell: (job) => formatCount(job.failures) },
    {
      header: "Last run",
      wide: true,
      cell: ({ last_run: last }) => (last ? formatAgo(last.finished_unix_ms, now) : "–"),
    },
    { header: "Result", cell: (job) => <Result job={job} /> },
  ];
}

function JobTable({ list, showsAll }: { list: JobList; showsAll: boolean }) {
  const busy = list.jobs.filter((job) => !isFailing(job) && isBusy(job, list.now_unix_ms));
  return (
    <DataTable
      label="Background jobs"
      rows={showsAll ? list.jobs : [...list.jobs.filter(isFailing), ...busy]}
      rowKey={(job) => `${job.name} ${job.group}`}
      columns={columns(list)}
      empty={<Text>No job is busy or failing.</Text>}
    />
  );
}

export function Jobs({ query }: { query: UseQueryResult<JobList> }) {
  const [showsAll, setShowsAll] = useState(false);
  const jobs = query.data?.jobs;
  const node = jobs?.[0]?.node;
  const toggle = jobs && (
    <Button variant="default" size="xs" onClick={() => setShowsAll(!showsAll)}>
      {showsAll ? "Show only active jobs" : `Show all ${plural(jobs.length, "job")}`}
    </Button>
  );
  return (
    <Panel title="Background jobs" description={node && `On node ${node} only`} actions={toggle}>
      <QueryState query={query} right="firn:ListJobs">
        {(list) => <JobTable list={list} showsAll={showsAll} />}
      </QueryState>
    </Panel>
  );
}
