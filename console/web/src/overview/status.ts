import { useQuery } from "@tanstack/react-query";

import { admin, isDenied } from "../shared";

/** The sizes are missing for a drive that does not respond. Only its own node knows its damage. */
export interface Drive {
  drive: number;
  node?: number;
  path: string;
  state: "in" | "out" | "absent";
  why?: string;
  out_since?: string;
  leaving?: boolean;
  /** It holds metadata, and no shards. */
  for_metadata?: boolean;
  /** The number of shard slots on the drive, in a cluster. */
  places?: number;
  file_system?: string;
  capacity_bytes?: number;
  allocated_bytes?: number;
  missing_shards?: number;
  damaged_records?: number;
}

export interface ClusterNode {
  node: number;
  address: string;
  zone: string;
  state: "here" | "reached" | "lost";
  why: string;
  votes: boolean;
  leads: boolean;
  drives: number;
  drives_in: number;
  /** Its metadata is from before a recovery. */
  stale?: boolean;
}

/** An entry of the health list. */
export interface Problem {
  code: string;
  severity: "critical" | "warning";
  since: string;
  subject: string;
  message: string;
  remedy: string;
  /** The entry that this one follows from. */
  caused_by?: { code: string; subject: string };
}

/** Leaves out the warnings that only follow from another entry. */
export function withoutConsequences(problems: Problem[] | undefined) {
  return problems?.filter((problem) => !problem.caused_by || problem.severity === "critical");
}

/** Advice about a setting. It is not a problem. */
export type Advice = Pick<Problem, "code" | "message" | "remedy">;

export interface MetadataBackup {
  target: string;
  interval_seconds: number;
  last: { age_seconds: number } | null;
}

export interface BucketBackup {
  bucket: string;
  newest_point: string | null;
  lag_seconds: number;
  /** False during the first copy. */
  complete: boolean;
  /** Null unless Firn is comparing the bucket with its target. */
  compared_objects: number | null;
  skipped_objects: number;
  expiry_problem: string;
  last_error: string;
}

export interface OwnSite {
  name: string;
  role: "writer" | "replica" | "mixed";
  written_buckets: number;
  replica_buckets: number;
}

/** The counts are null without a metadata leader. */
export interface Repair {
  state: "idle" | "queued" | "repairing" | "waiting for a drive" | "stuck" | "unknown";
  extents_owed: number | null;
  bytes_owed: number | null;
  bytes_repairable: number | null;
  more_are_owed: boolean | null;
  extents_waiting_for_a_drive: number | null;
  extents_lost: number | null;
  extents_failing: number;
  extents_repaired: number;
  bytes_repaired: number;
}

export interface Growth {
  capacity_bytes: number;
  usable_bytes: number;
  moving: number;
  waiting: number;
  bytes_left: number;
  bytes_per_second: number;
  seconds_left?: number;
  repair_bytes_per_second: number;
  sets_on_a_node: number;
  gives_up_after_seconds: number;
  rebuild_blocked_by: string;
}

/** The response of `GET status`. A standalone server has no `nodes` or `growth`. */
export interface Status {
  /** Critical entries first. Behind a load balancer, a node of release 0.2.0 may respond without the list. */
  problems?: Problem[];
  /** Missing without a metadata leader, as are the next two. */
  notices?: Advice[];
  bucket_backups?: BucketBackup[];
  /** Only if metadata backups are scheduled. */
  backup?: MetadataBackup;
  /** Only if the store is paired with other sites. */
  site?: OwnSite;
  erasure: string;
  repair: Repair;
  drives: Drive[];
  nodes?: ClusterNode[];
  growth?: Growth;
}

/** The server walks the repair queue for each status, so a long queue is polled less often. */
const longQueue = 10_000;
/** A frozen server must not keep its last health. Without a metadata leader, a response takes 10 seconds. */
const timeoutMs = 20_000;

/** Outside the Overview, only the health list and the site are shown. */
export const slowPollMs = 30_000;

export function useStatus(pollMs = 5_000) {
  return useQuery({
    queryKey: ["admin", "status"],
    queryFn: () => admin.get<Status>("status", undefined, AbortSignal.timeout(timeoutMs)),
    refetchInterval: ({ state }) =>
      !isDenied(state.error) && ((state.data?.repair.extents_owed ?? 0) > longQueue ? slowPollMs : pollMs),
  });
}
