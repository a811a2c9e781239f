/** Runs a decoder off the main thread. The page fetches the bytes, and ends the worker if it hangs. */

import { basePath } from "../shared/api/urls";
import { describeProblem } from "./limits";

/** How long the worker may compute without asking for bytes. */
const SILENCE_MAX_MS = 30_000;

/** Reads the bytes from `start` up to `end`, which is excluded. A task of one file gives no path. */
export type ReadFile = (start: number, end: number, path?: string) => Promise<Uint8Array>;

type ToWorker<Task> = { kind: "start"; task: Task } | { kind: "bytes"; id: number; bytes: Uint8Array };

type FromWorker<Result> =
  | { kind: "read"; id: number; start: number; end: number; path?: string }
  | { kind: "partial" | "done"; result: Result }
  | { kind: "failed"; message: string };

/** `problem` is set if the worker failed after a partial result. */
export type Outcome<Result> = Result & { problem?: string };

/** The page's side. The worker ends with the result, with a failed read, or with the signal. */
export function runWorker<Task, Result extends object>(url: string, task: Task, read: ReadFile, signal: AbortSignal) {
  const worker = new Worker(basePath + url, { type: "module" });
  const send = (message: ToWorker<Task>) => worker.postMessage(message);
  let timer: number | undefined;
  let isOver = false;
  const outcome = new Promise<Outcome<Result>>((resolve, reject) => {
    let partial: Result | undefined;
    let pendingReads = 0;
    const fail = (problem: string) => (partial ? resolve({ ...partial, problem }) : reject(new Error(problem)));
    const watch = (change: number) => {
      clearTimeout(timer);
      if ((pendingReads += change) > 0 || isOver) return;
      timer = window.setTimeout(() => fail("Decoding took too long. The file may be damaged."), SILENCE_MAX_MS);
    };
    worker.onerror = () => fail("The Parquet decoder could not run. Reload the page.");
    worker.onmessage = ({ data }: MessageEvent<FromWorker<Result>>) => {
      if (data.kind === "partial") partial = data.result;
      if (data.kind === "done") resolve(data.result);
      if (data.kind === "failed") fail(data.message);
      if (data.kind !== "read") return;
      watch(1);
      read(data.start, data.end, data.path).then((bytes) => {
        watch(-1);
        send({ kind: "bytes", id: data.id, bytes });
      }, reject);
    };
    signal.addEventListener("abort", () => reject(new Error("The preview was closed.")));
    send({ kind: "start", task });
  });
  return outcome.finally(() => {
    isOver = true;
    clearTimeout(timer);
    worker.terminate();
  });
}

type Work<Task, Result> = (task: Task, read: ReadFile, report: (partial: Result) => void) => Promise<Result>;

/** The worker's side. */
export function serve<Task, Result>(work: Work<Task, Result>): void {
  const send = (message: FromWorker<Result>) => self.postMessage(message);
  const pendingReads = new Map<number, (bytes: Uint8Array) => void>();
  let lastId = 0;
  const read: ReadFile = (start, end, path) =>
    new Promise((resolve) => {
      pendingReads.set(++lastId, resolve);
      send({ kind: "read", id: lastId, start, end, path });
    });
  self.onmessage = ({ data }: MessageEvent<ToWorker<Task>>) => {
    if (data.kind === "bytes") {
      pendingReads.get(data.id)?.(data.bytes);
      pendingReads.delete(data.id);
      return;
    }
    work(data.task, read, (result) => send({ kind: "partial", result })).then(
      (result) => send({ kind: "done", result }),
      (error: unknown) => send({ kind: "failed", message: describeProblem(error) }),
    );
  };
}
