import workerUrl from "./parquet.worker.ts?url";
import type { ColumnSample, FromWorker, Layout, ReadBytes, ToWorker } from "./protocol";

/** How long the worker may compute without asking for bytes. */
const SILENCE_MAX_MS = 30_000;

export interface ParquetSample {
  layout: Layout;
  columns: ColumnSample[];
  /** The reason why there are no rows, although the footer could be read. */
  problem?: string;
}

/** Decodes the footer and the first rows in a worker, which ends with the result or with the signal. */
export function sampleParquet(size: number, read: ReadBytes, signal: AbortSignal): Promise<ParquetSample> {
  const worker = new Worker(workerUrl, { type: "module" });
  const send = (message: ToWorker) => worker.postMessage(message);
  let timer: number | undefined;
  let isOver = false;
  const result = new Promise<ParquetSample>((resolve, reject) => {
    let layout: Layout | undefined;
    let pendingReads = 0;
    const fail = (problem: string) => (layout ? resolve({ layout, columns: [], problem }) : reject(new Error(problem)));
    const watch = (change: number) => {
      clearTimeout(timer);
      if ((pendingReads += change) > 0 || isOver) return;
      timer = window.setTimeout(() => fail("Decoding took too long. The file may be damaged."), SILENCE_MAX_MS);
    };
    worker.onerror = () => fail("The Parquet decoder could not run. Reload the page.");
    worker.onmessage = ({ data }: MessageEvent<FromWorker>) => {
      if (data.kind === "layout") layout = data.layout;
      if (data.kind === "columns" && layout) resolve({ layout, columns: data.columns });
      if (data.kind === "failed") fail(data.message);
      if (data.kind !== "read") return;
      watch(1);
      read(data.start, data.end).then((bytes) => {
        watch(-1);
        send({ kind: "bytes", id: data.id, bytes });
      }, reject);
    };
    signal.addEventListener("abort", () => reject(new Error("The preview was closed.")));
    send({ kind: "open", size });
  });
  return result.finally(() => {
    isOver = true;
    clearTimeout(timer);
    worker.terminate();
  });
}
