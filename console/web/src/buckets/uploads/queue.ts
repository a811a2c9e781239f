import { type QueryClient, useQueryClient } from "@tanstack/react-query";

import { sessionSignal } from "../../shared";
import { describeFailure } from "../api/failures";
import { refreshBucket } from "../api/queries";
import { PART_BYTES, PARTS_AT_ONCE, upload } from "../api/upload";

/** Browsers open six connections to a server. The other two keep the pages responsive. */
const REQUESTS_AT_ONCE = 4;
const REDRAW_MS = 150;

export type UploadState = "waiting" | "running" | "exists" | "done" | "skipped" | "cancelled" | "failed";

export interface Upload {
  id: number;
  bucket: string;
  key: string;
  file: Blob;
  state: UploadState;
  sentBytes: number;
  replace: boolean;
  failure?: string;
}

function requestsOf({ file }: Upload): number {
  return file.size > PART_BYTES ? PARTS_AT_ONCE : 1;
}

/** The uploads of one session. They continue while the user visits other pages, and end with the session. */
export class UploadQueue {
  uploads: Upload[] = [];
  private waiting: Upload[] = [];
  private readonly running = new Map<Upload, AbortController>();
  private readonly changedBuckets = new Set<string>();
  private readonly listeners = new Set<() => void>();
  private lastId = 0;
  private revision = 0;
  private redraw?: number;

  constructor(private readonly client: QueryClient) {
    const signal = sessionSignal();
    signal.addEventListener("abort", () => this.cancel(this.uploads));
    window.addEventListener("beforeunload", (event) => this.running.size > 0 && event.preventDefault(), { signal });
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  };

  readonly getRevision = (): number => this.revision;

  add(bucket: string, files: { key: string; file: Blob }[]): void {
    const added = files.map((each): Upload => ({
      ...each,
      id: ++this.lastId,
      bucket,
      state: "waiting",
      sentBytes: 0,
      replace: false,
    }));
    const isSettled = this.uploads.every(({ state }) => ["done", "skipped", "cancelled"].includes(state));
    this.uploads = isSettled ? added : this.uploads.concat(added);
    this.start(added);
  }

  replace(uploads: Upload[]): void {
    for (const each of uploads) each.replace = true;
    this.start(uploads);
  }

  start(uploads: Upload[]): void {
    for (const each of uploads) Object.assign(each, { state: "waiting", sentBytes: 0, failure: undefined });
    this.waiting = this.waiting.concat(uploads);
    this.advance();
  }

  /** An upload that waits for the decision to replace an object is skipped. */
  cancel(uploads: Upload[]): void {
    for (const each of uploads) {
      if (each.state === "waiting") each.state = "cancelled";
      if (each.state === "exists") each.state = "skipped";
      this.running.get(each)?.abort();
    }
    this.waiting = this.waiting.filter(({ state }) => state === "waiting");
    this.changed();
  }

  clear(): void {
    this.uploads = this.uploads.filter(({ state }) => state === "waiting" || state === "running");
    this.changed();
  }

  private advance(): void {
    for (let next = this.waiting[0]; next; next = this.waiting[0]) {
      const requests = [...this.running.keys(), next].reduce((sum, each) => sum + requestsOf(each), 0);
      if (requests > REQUESTS_AT_ONCE) break;
      this.waiting.shift();
      void this.run(next);
    }
    if (this.running.size === 0) {
      for (const bucket of this.changedBuckets) void refreshBucket(this.client, bucket);
      this.changedBuckets.clear();
    }
    this.changed();
  }

  private async run(item: Upload): Promise<void> {
    const controller = new AbortController();
    this.running.set(item, controller);
    item.state = "running";
    const onProgress = (bytes: number) => {
      item.sentBytes = bytes;
      this.changed();
    };
    try {
      item.state = await upload({ ...item, signal: controller.signal, onProgress });
    } catch (error) {
      item.state = controller.signal.aborted ? "cancelled" : "failed";
      if (item.state === "failed") item.failure = describeFailure(error, "s3:PutObject");
    }
    this.changedBuckets.add(item.bucket);
    this.running.delete(item);
    this.advance();
  }

  private changed(): void {
    this.redraw ??= window.setTimeout(() => {
      this.redraw = undefined;
      this.revision++;
      for (const listener of this.listeners) listener();
    }, REDRAW_MS);
  }
}

/** Each session has its own query client. */
const queues = new WeakMap<QueryClient, UploadQueue>();

export function useUploadQueue(): UploadQueue {
  const client = useQueryClient();
  const queue = queues.get(client) ?? new UploadQueue(client);
  queues.set(client, queue);
  return queue;
}
