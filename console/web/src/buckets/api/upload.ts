import { parseXml, s3, s3Upload, s3Xml, xmlText } from "../../shared";
import { node, serialize, throwIfError, type XmlNode } from "./documents";
import { hasStatus } from "./failures";
import { headObject } from "./objects";

/** Larger files are sent in parts. The AWS CLI uses the same size. */
export const PART_BYTES = 8 << 20;
export const PARTS_AT_ONCE = 3;
const PARTS_MAX = 10_000;
const RETRY_DELAYS_MS = [500, 2000, 5000];

export interface Transfer {
  bucket: string;
  key: string;
  file: Blob;
  replace: boolean;
  signal: AbortSignal;
  onProgress: (bytes: number) => void;
}

async function withRetries<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
  for (const delay of RETRY_DELAYS_MS) {
    try {
      return await attempt();
    } catch (error) {
      if (!hasStatus(error, 0, 500, 502, 503, 504)) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, delay));
    signal.throwIfAborted();
  }
  return attempt();
}

/** The condition also protects an object that appears during the upload, or that the user may not read. */
function conditionOf({ replace }: Transfer): Record<string, string> {
  return replace ? {} : { "If-None-Match": "*" };
}

function contentTypeOf({ file }: Transfer): Record<string, string> {
  return { "Content-Type": file.type || "application/octet-stream" };
}

async function sendParts(transfer: Transfer, uploadId: string): Promise<XmlNode[]> {
  const { bucket, key, file } = transfer;
  const partBytes = Math.max(PART_BYTES, Math.ceil(file.size / PARTS_MAX));
  transfer.signal.throwIfAborted();
  // A cancellation or the failure of one part stops all parts.
  const stop = new AbortController();
  const { signal } = stop;
  transfer.signal.addEventListener("abort", () => stop.abort(), { signal });
  const parts: XmlNode[] = [];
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
    parts[index] = node("Part", [node("PartNumber", String(index + 1)), node("ETag", headers.get("etag") ?? "")]);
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

async function uploadInParts(transfer: Transfer): Promise<void> {
  const { bucket, key, signal } = transfer;
  // Creating and completing are not interrupted, so that a cancelled upload leaves neither parts nor an object.
  const create = { method: "POST", bucket, key, query: { uploads: "" }, headers: contentTypeOf(transfer) };
  const query = { uploadId: xmlText(await withRetries(signal, () => s3Xml(create)), "UploadId") ?? "" };
  try {
    const body = serialize(node("CompleteMultipartUpload", await sendParts(transfer, query.uploadId)));
    const complete = { method: "POST", bucket, key, query, body, headers: conditionOf(transfer) };
    await withRetries(signal, async () => throwIfError(parseXml(await (await s3(complete)).text())));
  } catch (error) {
    // The first error is the one to report.
    await s3({ method: "DELETE", bucket, key, query }).catch(() => undefined);
    throw error;
  }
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
      await uploadInParts(transfer);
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
