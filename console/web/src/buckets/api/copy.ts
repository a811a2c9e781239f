/** Copies or moves one object. The server moves the bytes. */

import { href, s3, type S3Request, s3Xml, segment, xmlText } from "../../shared";
import { throwIfError } from "./documents";
import { describeFailure, hasStatus } from "./failures";
import { ENCRYPTION_HEADERS, type ObjectRef, readTags } from "./objects";
import { conditionOf, PARTS_MAX, withRetries, type Write, writeInParts } from "./writes";

/** The limit of CopyObject. */
const COPY_BYTES_MAX = 5 * 2 ** 30;
const COPY_PART_BYTES = 2 ** 29;
const TRASH_PREFIX = ".firn-trash/";
/** The console's port adds "x-firn-object-" to two of them. */
const DESCRIBING_HEADER =
  /^(?:x-firn-object-)?(content-(?:type|encoding|language|disposition)|cache-control|expires|x-amz-meta-.*)$/;

/** "exists": the destination has an object, `replace` is not set, and nothing was changed. */
export type Written = "done" | "exists";

interface Source extends ObjectRef {
  /** The response to HeadObject, with its bytes unchanged. */
  head: Headers;
}

async function inspect(object: ObjectRef, signal: AbortSignal): Promise<Source> {
  try {
    return { ...object, head: (await withRetries(signal, () => s3({ ...object, method: "HEAD" }))).headers };
  } catch (error) {
    // The response to HEAD has no message.
    if (hasStatus(error, 400))
      throw new Error("The object is encrypted with a customer key (SSE-C).", { cause: error });
    if (hasStatus(error, 403)) throw new Error("Access denied. This needs the right s3:GetObject.", { cause: error });
    throw hasStatus(error, 404) ? new Error("The object no longer exists.") : error;
  }
}

function etagOf({ head }: Source): string {
  return head.get("etag") ?? "";
}

/** The attributes that CopyObject takes from the request, and never from its source. */
function requestedAttributesOf({ head }: Source): Record<string, string> {
  const names = [...ENCRYPTION_HEADERS, "x-amz-website-redirect-location"];
  return Object.fromEntries([...head].filter(([name]) => names.includes(name)));
}

/** Copies the source or a range of it, unless it has changed. Returns the entity tag of the copy. */
function sendCopy(source: Source, { bucket, key, signal }: Write, request: S3Request): Promise<string> {
  const headers = {
    ...request.headers,
    "x-amz-copy-source": `${source.bucket}/${segment(source.key)}`,
    "x-amz-copy-source-if-match": etagOf(source),
  };
  return withRetries(signal, async () => {
    const result = await s3Xml({ ...request, method: "PUT", bucket, key, headers });
    throwIfError(result);
    return xmlText(result, "ETag") ?? "";
  });
}

/** Unlike CopyObject, a multipart upload takes neither metadata nor tags from its source. */
async function attributesOf(source: Source, signal: AbortSignal): Promise<Record<string, string>> {
  const headers = requestedAttributesOf(source);
  for (const [name, value] of source.head) {
    const original = DESCRIBING_HEADER.exec(name)?.[1];
    if (original) headers[original] = value;
  }
  if (!source.head.has("x-amz-tagging-count")) return headers;
  const tags = Object.fromEntries((await readTags(source, signal)).map(({ key, value }) => [key, value]));
  return { ...headers, "x-amz-tagging": href("", tags).slice(1) };
}

async function copyInParts(source: Source, write: Write, size: number): Promise<void> {
  const partBytes = Math.max(COPY_PART_BYTES, Math.ceil(size / PARTS_MAX));
  await writeInParts(write, await attributesOf(source, write.signal), async (uploadId) => {
    const etags: string[] = [];
    for (let start = 0; start < size; start += partBytes) {
      write.signal.throwIfAborted();
      const headers = { "x-amz-copy-source-range": `bytes=${start}-${Math.min(start + partBytes, size) - 1}` };
      etags.push(await sendCopy(source, write, { query: { partNumber: etags.length + 1, uploadId }, headers }));
    }
    return etags;
  });
}

async function copyInspected(source: Source, write: Write): Promise<Written> {
  const size = Number(source.head.get("content-length"));
  try {
    if (size > COPY_BYTES_MAX) await copyInParts(source, write, size);
    else await sendCopy(source, write, { headers: { ...requestedAttributesOf(source), ...conditionOf(write) } });
    return "done";
  } catch (error) {
    if (!hasStatus(error, 412)) throw error;
    // The conditions on the source and on the destination fail with the same status.
    const now = await inspect({ bucket: source.bucket, key: source.key }, write.signal);
    if (etagOf(now) !== etagOf(source)) throw new Error("The object changed while it was copied.", { cause: error });
    if (write.replace) throw error;
    return "exists";
  }
}

export async function copyObject(object: ObjectRef, write: Write): Promise<Written> {
  return copyInspected(await inspect(object, write.signal), write);
}

async function renameObject(object: ObjectRef, write: Write): Promise<Written> {
  const { bucket, key, signal } = write;
  const headers = { "x-amz-rename-source": `/${bucket}/${segment(object.key)}`, ...conditionOf(write) };
  try {
    await withRetries(signal, () => s3({ method: "PUT", bucket, key, query: { renameObject: "" }, headers }));
    return "done";
  } catch (error) {
    if (hasStatus(error, 412) && !write.replace) return "exists";
    throw error;
  }
}

/** Within a bucket it is one atomic step. Otherwise the source is deleted only if it is still the one that was copied. */
export async function moveObject(object: ObjectRef, write: Write): Promise<Written> {
  if (object.key.startsWith(TRASH_PREFIX)) throw new Error("The trash of tables must stay here to undo their changes.");
  if (object.bucket === write.bucket) return renameObject(object, write);
  const source = await inspect(object, write.signal);
  if ((await copyInspected(source, write)) === "exists") return "exists";
  const modified = source.head.get("last-modified") ?? "";
  const headers = { "If-Match": etagOf(source), "x-amz-if-match-last-modified-time": modified };
  try {
    await withRetries(write.signal, () => s3({ ...object, method: "DELETE", headers }));
  } catch (error) {
    if (hasStatus(error, 404)) return "done";
    const reason = hasStatus(error, 412) ? "It changed meanwhile." : describeFailure(error, "s3:DeleteObject");
    throw new Error(`Copied, but the source was not deleted. ${reason}`, { cause: error });
  }
  return "done";
}
