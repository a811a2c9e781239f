// The responses of the admin routes `sites`, `replication-targets` and `imports`. A value that is not known is null.

export interface Site {
  name: string;
  url: string;
  reachable: boolean;
  last_contact_unix_ms: number | null;
  problem: string;
  all_buckets: boolean;
  buckets: string[];
  bytes_per_second: number;
}

export interface Replica {
  site: string;
  state: string;
  lag_changes: number | null;
  lag_bytes: number | null;
  lag_seconds: number | null;
  unknown_since_unix_ms: number | null;
  problem: string;
  holes: number | null;
  last_known_lag?: { changes: number; bytes: number };
  backlog?: { changes: number; bytes: number | null; seconds: number | null; sync_pending: boolean };
  sync?: { versions: number; bytes: number; total_versions: number | null; total_bytes: number | null };
}

export interface ReplicatedBucket {
  name: string;
  writer: string;
  maintenance_paused: boolean;
  replicas: Replica[];
}

export interface IdentityCopy {
  site: string;
  state: string;
  lag_changes: number | null;
  blocked_keys: string[];
}

export interface LocalBucket {
  name: string;
  reason: string;
  returned: boolean;
}

export interface SiteStatus {
  site: string;
  home: string;
  removed: boolean;
  sites: Site[];
  buckets: ReplicatedBucket[];
  identities: IdentityCopy[];
  not_replicated: LocalBucket[];
}

export interface TargetBucket {
  bucket: string;
  lag_changes: number;
  lag_seconds: number;
  scanning: boolean;
  scanned_objects: number;
  last_error: string;
  failures: { key: string; version_id: string; error: string }[];
}

/** A target that is `missing` was removed while a rule still names it, and has no URL. */
export interface Target {
  name: string;
  url?: string;
  bucket?: string;
  missing: boolean;
  buckets: TargetBucket[];
}

export interface ImportedBucket {
  name: string;
  state: string;
  listed_versions: number;
  copied_versions: number;
  copied_bytes: number;
  compared_versions: number;
  failures: number;
  differences: number;
}

export interface ImportReport {
  state: "running" | "finished" | "failed" | "cancelled";
  url: string;
  started_unix_ms: number;
  error?: string;
  buckets: ImportedBucket[];
}

export type ImportStatus = ImportReport | { state: "none" };

export const pollMs = 5000;
