/** The steps that uploads and copies share. */

import { parseXml, s3, s3Xml, xmlText } from "../../shared";
import { node, serialize, throwIfError } from "./documents";
import { hasStatus } from "./failures";

export const PARTS_MAX = 10_000;
const RETRY_DELAYS_MS = [500, 2000, 5000];

export interface Write {
  bucket: string;
  key: string;
  replace: boolean;
  signal: AbortSignal;
}

export async function withRetries<T>(signal: AbortSignal, attempt: () => Promise<T>): Promise<T> {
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

/** The condition also protects an object that appears during the write, or that the user may not read. */
export function conditionOf({ replace }: Write): Record<string, string> {
  return replace ? {} : { "If-None-Match": "*" };
}

/** A multipart upload. `sendParts` returns the entity tags of the parts, in their order. */
export async function writeInParts(
  write: Write,
  headers: Record<string, string>,
  sendParts: (uploadId: string) => Promise<string[]>,
): Promise<void> {
  const { bucket, key, signal } = write;
  // Creating and completing are not interrupted, so that a cancelled upload leaves neither parts nor an object.
  const create = { method: "POST", bucket, key, query: { uploads: "" }, headers };
  const query = { uploadId: xmlText(await withRetries(signal, () => s3Xml(create)), "UploadId") ?? "" };
  try {
    const parts = (await sendParts(query.uploadId)).map((etag, index) =>
      node("Part", [node("PartNumber", String(index + 1)), node("ETag", etag)]),
    );
    const body = serialize(node("CompleteMultipartUpload", parts));
    const complete = { method: "POST", bucket, key, query, body, headers: conditionOf(write) };
    await withRetries(signal, async () => throwIfError(parseXml(await (await s3(complete)).text())));
  } catch (error) {
    // The first error is the one to report.
    await s3({ method: "DELETE", bucket, key, query }).catch(() => undefined);
    throw error;
  }
}
