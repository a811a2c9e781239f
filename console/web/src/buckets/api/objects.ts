import { ApiError, parseXml, s3, type S3Request, s3Url, s3Xml, segment } from "../../shared";
import { node, sendDocument, type Tag, tagNodes, tagsOf, throwIfError, xmlChild } from "./documents";

export interface ObjectRef {
  bucket: string;
  key: string;
  versionId?: string;
}

/** The response to HeadObject. */
export interface ObjectInfo {
  size: number;
  etag: string;
  contentType: string;
  /** By lower-case name. */
  headers: Record<string, string | undefined>;
}

function requestFor({ bucket, key, versionId }: ObjectRef, subresource?: string): S3Request {
  return { bucket, key, query: { ...(subresource && { [subresource]: "" }), versionId } };
}

export function objectUrl({ bucket, key, versionId }: ObjectRef, contentType?: string): string {
  return s3Url(bucket, key, { versionId, "response-content-type": contentType });
}

/** Browsers read header values as Latin-1. Clients send UTF-8, and the server returns the same bytes. */
function decodeHeader(value: string): string {
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(Uint8Array.from(value, (byte) => byte.charCodeAt(0)));
  } catch {
    return value;
  }
}

export async function headObject(object: ObjectRef, signal?: AbortSignal): Promise<ObjectInfo> {
  const { headers } = await s3({ ...requestFor(object), method: "HEAD", signal });
  return {
    size: Number(headers.get("content-length")),
    etag: headers.get("etag") ?? "",
    contentType: headers.get("content-type") ?? "",
    headers: Object.fromEntries([...headers].map(([name, value]) => [name, decodeHeader(value)])),
  };
}

/** Keeps at most `limit` bytes. A body with a content encoding can be far longer than the range that was asked for. */
async function readAtMost(response: Response, limit: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(limit);
  const reader = response.body?.getReader();
  let length = 0;
  while (reader) {
    const { value } = await reader.read();
    if (!value) break;
    const kept = value.subarray(0, limit - length);
    bytes.set(kept, length);
    length += kept.length;
    if (kept.length === value.length) continue;
    await reader.cancel();
    break;
  }
  return bytes.subarray(0, length);
}

/** With an entity tag, fails if the object no longer has it, so that all ranges come from one object. */
export async function readRange(
  object: ObjectRef,
  etag: string | undefined,
  range: { start: number; end: number },
  signal: AbortSignal,
): Promise<Uint8Array> {
  const headers = { Range: `bytes=${range.start}-${range.end - 1}`, ...(etag && { "If-Match": etag }) };
  try {
    return await readAtMost(await s3({ ...requestFor(object), headers, signal }), range.end - range.start);
  } catch (error) {
    if (error instanceof ApiError && error.status === 412)
      throw new Error("The object has changed. Reload the page.", { cause: error });
    throw error;
  }
}

export async function readTags(object: ObjectRef, signal: AbortSignal): Promise<Tag[]> {
  return tagsOf(xmlChild(await s3Xml({ ...requestFor(object, "tagging"), signal }), "TagSet"));
}

export async function writeTags(object: ObjectRef, tags: Tag[]): Promise<void> {
  await sendDocument(requestFor(object, "tagging"), node("Tagging", [node("TagSet", tagNodes(tags))]));
}

export async function writeLegalHold(object: ObjectRef, isOn: boolean): Promise<void> {
  await sendDocument(requestFor(object, "legal-hold"), node("LegalHold", [node("Status", isOn ? "ON" : "OFF")]));
}

export async function restoreFromTier(object: ObjectRef, days: string): Promise<void> {
  await sendDocument(
    { ...requestFor(object, "restore"), method: "POST" },
    node("RestoreRequest", [node("Days", days)]),
  );
}

/** A copy does not inherit these, so it must ask for those of its source. */
export const ENCRYPTION_HEADERS = ["x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id"];

/** Copies a version onto its key. */
export async function makeCurrent(version: ObjectRef & { versionId: string }): Promise<void> {
  const { bucket, key, versionId } = version;
  const headers: Record<string, string> = { "x-amz-copy-source": `${bucket}/${segment(key)}?versionId=${versionId}` };
  const stored = (await headObject(version)).headers;
  for (const name of ENCRYPTION_HEADERS) {
    if (stored[name]) headers[name] = stored[name];
  }
  throwIfError(parseXml(await (await s3({ method: "PUT", bucket, key, headers })).text()));
}
