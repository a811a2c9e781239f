// The responses of the admin API's table routes, and Iceberg's table metadata.
import type { Space } from "../../shared";

/** A 64-bit integer. It is a string if a JavaScript number would round it. Compare ids with `String`. */
export type Int64 = string | number;

export interface JobRecord {
  job: string;
  outcome: "changed" | "unchanged" | "failed";
  reason: string;
  counts: Record<string, number>;
  skipped: Record<string, number>;
  manual: boolean;
  started_unix_ms: number;
  finished_unix_ms: number;
}

export interface JobState {
  status: string;
  failures: number;
  last: JobRecord | null;
  due_unix_ms: number | null;
}

export interface RunningJob {
  job?: string;
  progress?: { done: number; total: number; unit: string };
  /** Set while the job waits. */
  waiting_for?: string;
}

export interface JobRequest extends RunningJob {
  state: "queued" | "running" | "done";
  result?: JobRecord;
}

/** Keeps compaction from committing. */
export interface Hold {
  covers: string;
  waits_for: string;
  until_unix_ms: number;
  /** Only a commit ends it. */
  open_ended?: boolean;
}

/** A row of `GET tables/dropped`. */
export interface DroppedTable {
  table: string;
  id: string;
  metadata_deleted: boolean;
  dropped_unix_ms: number;
  until_unix_ms: number;
}

/** The counts are missing if the manifests cannot be read. `error` or `reason` then says why. */
export interface CompactionPlan {
  error?: string;
  due?: boolean;
  reason?: string;
  snapshot_id?: Int64 | null;
  data_files?: number;
  data_bytes?: number;
  records?: number;
  small_files?: number;
  target_file_bytes?: number;
  /** For each column of the order, the files of a partition that may hold one value. */
  overlap?: Record<string, number>;
  appended_bytes?: number;
  rewritten_bytes?: number;
  holds?: Hold[];
  held_files?: number;
  skipped?: Record<string, number>;
}

/** `error` replaces the other members if the trash cannot be listed. */
export interface Trash {
  error?: string;
  location?: string;
  files?: number;
  bytes?: number;
  oldest_ms?: number;
  /** With `check_undrop`, unless the table is too large to check. */
  can_undrop?: boolean;
  undrop_obstacle?: string;
}

export type Policy = Record<string, { value: string | null; source: string }>;

/** The response to a policy change that sets row retention. */
export interface RetentionPreview {
  retention: {
    reason: string;
    column: string;
    periods: { end_unix_ms: number; includes_earlier: boolean; files: number; rows: number }[];
    skipped: Record<string, number>;
  };
  warnings?: string[];
}

/** A row of `GET tables`. */
export interface TableRow {
  table: string;
  built_in: boolean;
  last: JobRecord | null;
  obstacle: string | null;
}

/** `GET tables`. `error` says why another catalog could not be listed. */
export interface TableListPage {
  tables: TableRow[];
  next?: string;
  error?: string;
}

/** `GET tables/show` */
export interface TableStatus {
  guard: boolean;
  fully_pinned?: boolean;
  metadata_location?: string;
  updated_unix_ms?: number;
  files?: CompactionPlan;
  advice?: { text: string; cluster_by: string | null };
  trash?: Trash;
  space?: Space;
  policy: Policy;
  obstacle: string | null;
  /** Whether the node that responded starts jobs by itself. */
  automatic: boolean;
  check_unix_ms: number | null;
  jobs: Record<string, JobState>;
  tiering?: { data_bytes: number; tiered_files: number; tiered_bytes: number; scanned_unix_ms: number };
  running: RunningJob | null;
  now_unix_ms: number;
}

export interface FileTotals {
  data_files: number;
  data_bytes: number;
  records: Int64;
  delete_files: number;
  delete_bytes: number;
  tiered_bytes: number;
}

export interface Partition extends FileTotals {
  spec_id: number;
  values: { name: string; value: string | null }[];
}

export interface SizeClass {
  from_bytes: Int64;
  files: number;
  bytes: number;
}

/** `GET tables/contents?part=files` */
export interface TableFiles extends FileTotals {
  sizes: SizeClass[];
  tiers: { tier: string; files: number; bytes: number }[];
  partitions: { error?: string; count?: number; matches?: number; rows?: Partition[] };
}

export interface Field {
  id: number;
  name: string;
  type: FieldType;
  required: boolean;
  doc?: string | null;
  "initial-default"?: unknown;
}

export type FieldType =
  | string
  | { type: "struct"; fields: Field[] }
  | { type: "list"; "element-id": number; element: FieldType; "element-required": boolean }
  | { type: "map"; "key-id": number; key: FieldType; "value-id": number; value: FieldType; "value-required": boolean };

export interface Schema {
  "schema-id": number;
  fields: Field[];
  "identifier-field-ids"?: number[] | null;
}

export interface TransformField {
  "source-id"?: number;
  "source-ids"?: number[];
  transform: string;
}

export interface PartitionSpec {
  "spec-id": number;
  fields: (TransformField & { name: string })[];
}

export interface SortOrder {
  "order-id": number;
  fields: (TransformField & { direction: string; "null-order": string })[];
}

export interface Snapshot {
  "snapshot-id": Int64;
  "parent-snapshot-id"?: Int64 | null;
  "sequence-number"?: Int64;
  "timestamp-ms": number;
  "manifest-list"?: string;
  summary?: Record<string, string> | null;
}

export interface SnapshotRef {
  "snapshot-id": Int64;
  type: string;
  "min-snapshots-to-keep"?: number | null;
  "max-snapshot-age-ms"?: Int64 | null;
  "max-ref-age-ms"?: Int64 | null;
}

export interface TableMetadata {
  "format-version": number;
  "table-uuid"?: string;
  location: string;
  "last-updated-ms": number;
  schemas: Schema[];
  "current-schema-id": number;
  "partition-specs": PartitionSpec[];
  "default-spec-id": number;
  "sort-orders"?: SortOrder[];
  "default-sort-order-id"?: number;
  properties?: Record<string, string> | null;
  "current-snapshot-id"?: Int64 | null;
  refs?: Record<string, SnapshotRef> | null;
  snapshots?: Snapshot[] | null;
}

/** `GET tables/contents?part=metadata` */
export interface LoadedTable {
  metadata: TableMetadata;
  metadata_location: string;
  /** The number of all snapshots. `metadata` may list only the newest. */
  snapshots: number;
  built_in: boolean;
}

export interface ViewVersion {
  "version-id": number;
  "schema-id": number;
  "timestamp-ms": number;
  summary?: Record<string, string> | null;
  /** Only those of the type "sql" are validated. */
  representations: { type: string; sql: string; dialect: string }[];
  "default-catalog"?: string | null;
  "default-namespace": string[];
}

/** The catalog's response to the load of a view. */
export interface LoadedView {
  "metadata-location": string;
  metadata: {
    "view-uuid": string;
    location: string;
    "current-version-id": number;
    versions: ViewVersion[];
    schemas: Schema[];
    properties?: Record<string, string> | null;
  };
}
