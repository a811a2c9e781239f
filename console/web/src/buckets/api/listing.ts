import { queryOptions } from "@tanstack/react-query";

import { askAllowed, listReachable, s3Xml, xmlChildren, xmlText } from "../../shared";
import { explaining } from "./failures";

export interface Entry {
  kind: "folder" | "object" | "marker";
  key: string;
  versionId?: string;
  isLatest?: boolean;
  size?: number;
  modifiedMs?: number;
  storageClass?: string;
}

/** A continuation token, or the markers of a listing of versions. */
export interface Cursor {
  page: string;
  pageVersion: string;
}

export interface Listing {
  entries: Entry[];
  next?: Cursor;
}

export interface ListOptions {
  prefix: string;
  /** Groups keys by the delimiter "/". */
  folders: boolean;
  versions: boolean;
  limit: number;
  from?: Cursor;
}

export interface BucketEntry {
  name: string;
  createdMs: number;
}

const BUCKETS_MAX = 10_000;
/** The limit of a listing, and of DeleteObjects. */
const KEYS_MAX = 1000;

/** Without the right to list all buckets, those in which the user can reach an object. */
async function listBuckets(signal: AbortSignal): Promise<{ buckets: BucketEntry[]; isAll: boolean }> {
  // ListBuckets would also give such a user its warehouses, whose objects it may not list.
  if (!(await askAllowed({ action: "s3:ListAllMyBuckets" }))) {
    const { buckets } = await listReachable(signal);
    return { buckets: buckets.map(({ name, created_ms }) => ({ name, createdMs: created_ms })), isAll: false };
  }
  const root = await s3Xml({ query: { "max-buckets": BUCKETS_MAX }, signal });
  const buckets = xmlChildren(xmlChildren(root, "Buckets")[0], "Bucket").map((bucket) => ({
    name: xmlText(bucket, "Name") ?? "",
    createdMs: Date.parse(xmlText(bucket, "CreationDate") ?? ""),
  }));
  return { buckets, isAll: true };
}

export const bucketsQuery = queryOptions({ queryKey: ["buckets"], queryFn: ({ signal }) => listBuckets(signal) });

function decodedText(parent: Element, name: string): string {
  return decodeURIComponent(xmlText(parent, name) ?? "");
}

function entryOf(element: Element): Entry {
  const isMarker = element.localName === "DeleteMarker";
  return {
    kind: isMarker ? "marker" : "object",
    key: decodedText(element, "Key"),
    versionId: xmlText(element, "VersionId"),
    isLatest: xmlText(element, "IsLatest") !== "false",
    size: isMarker ? undefined : Number(xmlText(element, "Size")),
    modifiedMs: Date.parse(xmlText(element, "LastModified") ?? ""),
    storageClass: xmlText(element, "StorageClass"),
  };
}

/** One page, with its folders first. XML cannot carry control characters, so the keys are URL-encoded. */
export async function listPage(bucket: string, options: ListOptions, signal?: AbortSignal): Promise<Listing> {
  const { prefix, folders, versions, limit, from } = options;
  const page = from?.page || undefined;
  const query = {
    ...(versions
      ? { versions: "", "key-marker": page, "version-id-marker": from?.pageVersion || undefined }
      : { "list-type": 2, "continuation-token": page }),
    prefix,
    delimiter: folders ? "/" : undefined,
    "max-keys": limit,
    "encoding-type": "url",
  };
  const root = await s3Xml({ bucket, query, signal });
  const entries: Entry[] = [
    ...xmlChildren(root, "CommonPrefixes").map((each): Entry => ({ kind: "folder", key: decodedText(each, "Prefix") })),
    ...[...root.children].filter((each) => /^(Contents|Version|DeleteMarker)$/.test(each.localName)).map(entryOf),
  ];
  if (xmlText(root, "IsTruncated") !== "true") return { entries };
  const next = {
    page: versions ? decodedText(root, "NextKeyMarker") : (xmlText(root, "NextContinuationToken") ?? ""),
    pageVersion: xmlText(root, "NextVersionIdMarker") ?? "",
  };
  return { entries, next };
}

/** All objects or versions below a prefix. The caller may delete each page before it takes the next. */
export async function* pagesBelow(bucket: string, prefix: string, versions: boolean): AsyncGenerator<Entry[]> {
  const options = { prefix, folders: false, versions, limit: KEYS_MAX };
  const right = versions ? "s3:ListBucketVersions" : "s3:ListBucket";
  let page: Listing | undefined = await listPage(bucket, options).catch(explaining(right));
  while (page) {
    // The next page is listed first, while the version that marks its start still exists.
    const next: Listing | undefined = page.next && (await listPage(bucket, { ...options, from: page.next }));
    yield page.entries;
    page = next;
  }
}

export function entryId({ kind, key, versionId }: Entry): string {
  return JSON.stringify([kind, key, versionId]);
}
