import { s3Upload } from "../../shared";
import { hasStatus } from "./failures";
import { headObject } from "./objects";
import { conditionOf, PARTS_MAX, withRetries, type Write, writeInParts } from "./writes";

/** Larger files are sent in parts. The AWS CLI uses the same size. */
export const PART_BYTES = 8 << 20;
export const PARTS_AT_ONCE = 3;

export interface Transfer extends Write {
  file: Blob;
  onProgress: (bytes: number) => void;
}

function contentTypeOf({ file }: Transfer): Record<string, string> {
  return { "Content-Type": file.type || "application/octet-stream" };
}

async function sendParts(transfer: Transfer, uploadId: string): Promise<string[]> {
  const { bucket, key, file } = transfer;
  const partBytes = Math.max(PART_BYTES, Math.ceil(file.size / PARTS_MAX));
  transfer.signal.throwIfAborted();
  // A cancellation or the failure of one part stops all parts.
  const stop = new AbortController();
  const { signal } = stop;
  transfer.signal.addEventListener("abort", () => stop.abort(), { signal });
  const parts: string[] = [];
  let next = 0;
  let totalSent = 0;

  async function sendPart(index: number): Promise<void> {
    let sent = 0;
    const onProgress = (bytes: number) => {
      transfer.onProgress((totalSent += bytes - sent));
      sent = bytes;
    };
    const body = file.slice(index * partBytes, (index + 1) * partBytes);
    const query = { partNumber: index + 1, uploadId };
    const { headers } = await withRetries(signal, () => s3Upload({ bucket, key, query, body, signal, onProgress }));
    parts[index] = headers.get("etag") ?? "";
  }

  async function work(): Promise<void> {
    while (next * partBytes < file.size) await sendPart(next++);
  }

  try {
    await Promise.all(Array.from({ length: PARTS_AT_ONCE }, work));
  } finally {
    stop.abort();
  }
  return parts;
}

async function exists({ bucket, key, signal }: Transfer): Promise<boolean> {
  try {
    await withRetries(signal, () => headObject({ bucket, key }, signal));
    return true;
  } catch (error) {
    if (hasStatus(error, 400, 403, 404)) return false;
    throw error;
  }
}

/** Returns "exists", and stores nothing, if the key has an object and `replace` is not set. */
export async function upload(transfer: Transfer): Promise<"done" | "exists"> {
  const { bucket, key, file, signal, onProgress } = transfer;
  if (!transfer.replace && (await exists(transfer))) return "exists";
  try {
    if (file.size > PART_BYTES) {
      await writeInParts(transfer, contentTypeOf(transfer), (uploadId) => sendParts(transfer, uploadId));
    } else {
      const headers = { ...contentTypeOf(transfer), ...conditionOf(transfer) };
      await withRetries(signal, () => s3Upload({ bucket, key, headers, body: file, signal, onProgress }));
    }
    return "done";
  } catch (error) {
    if (hasStatus(error, 412)) return "exists";
    throw error;
  }
}
