/** Decodes one Parquet file off the main thread. The page fetches the bytes, and ends the worker if it hangs. */

import { describeLayout, openParquet, sampleColumns } from "./file";
import { describeProblem } from "./limits";
import type { FromWorker, ReadBytes, ToWorker } from "./protocol";

const pendingReads = new Map<number, (bytes: Uint8Array) => void>();
let lastId = 0;

function send(message: FromWorker): void {
  self.postMessage(message);
}

const read: ReadBytes = (start, end) =>
  new Promise((resolve) => {
    pendingReads.set(++lastId, resolve);
    send({ kind: "read", id: lastId, start, end });
  });

async function preview(size: number): Promise<void> {
  try {
    const file = await openParquet(size, read);
    send({ kind: "layout", layout: describeLayout(file) });
    send({ kind: "columns", columns: await sampleColumns(file) });
  } catch (error) {
    send({ kind: "failed", message: describeProblem(error) });
  }
}

self.onmessage = ({ data }: MessageEvent<ToWorker>) => {
  if (data.kind === "open") {
    void preview(data.size);
  } else {
    pendingReads.get(data.id)?.(data.bytes);
    pendingReads.delete(data.id);
  }
};
