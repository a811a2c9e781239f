import { useQuery } from "@tanstack/react-query";

import { admin, isDenied } from "../shared";

/** The sizes are missing for a drive that does not respond. Only its own node knows its path and damage. */
export interface Drive {
  drive: number;
  node?: number;
  path: string;
  state: "in" | "out" | "absent";
  why?: string;
  leaving?: boolean;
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
  clock_ahead_seconds?: number;
}

export interface Metadata {
  full_size: boolean;
  short_of_space: boolean;
  failed: boolean;
  /** Only for the groups of a cluster, and 0 without a leader. */
  leader?: number;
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
  sets_in_a_zone: number;
  zones_suffice: boolean;
  gives_up_after_seconds: number;
  rebuild_blocked_by: string;
}

/** The response of `GET status`. A standalone server has no `nodes`, `growth` or `metadata_groups`. */
export interface Status {
  erasure: string;
  write_quorum: boolean;
  room: boolean;
  objects_below_full_redundancy: number | null;
  objects_unreadable: number | null;
  more_are_unreadable: boolean | null;
  why_unknown?: string;
  repair: Repair;
  drives: Drive[];
  metadata: Metadata;
  reconciliation?: { pending: boolean } | null;
  nodes?: ClusterNode[];
  growth?: Growth;
  metadata_groups?: Metadata[];
}

/** The server walks the repair queue for each status, so a long queue is polled less often. */
const longQueue = 10_000;
/** A frozen server must not keep its last health. Without a metadata leader, a response takes 10 seconds. */
const timeoutMs = 20_000;

export function useStatus() {
  return useQuery({
    queryKey: ["admin", "status"],
    queryFn: () => admin.get<Status>("status", undefined, AbortSignal.timeout(timeoutMs)),
    refetchInterval: ({ state }) =>
      !isDenied(state.error) && ((state.data?.repair.extents_owed ?? 0) > longQueue ? 30_000 : 5_000),
  });
}
