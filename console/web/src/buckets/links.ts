import { href, segment } from "../shared";

/** The place in a bucket's listing. All of it is in the address, so a reload or a bookmark returns to it. */
export interface Place {
  prefix?: string;
  search?: string;
  versions?: boolean;
  page?: string;
  pageVersion?: string;
}

export function bucketHref(bucket: string, place: Place = {}): string {
  return href(`/buckets/${segment(bucket)}`, {
    prefix: place.prefix || undefined,
    search: place.search || undefined,
    versions: place.versions || undefined,
    page: place.page || undefined,
    page_version: place.pageVersion || undefined,
  });
}

export function placeOf(query: URLSearchParams): Required<Place> {
  // An address that was typed may have a prefix that is not a folder.
  const prefix = query.get("prefix") ?? "";
  const folder = folderOf(prefix);
  return {
    prefix: folder,
    search: prefix.slice(folder.length) + (query.get("search") ?? ""),
    versions: query.get("versions") === "true",
    page: query.get("page") ?? "",
    pageVersion: query.get("page_version") ?? "",
  };
}

export function objectHref(bucket: string, key: string, version?: string): string {
  return href(`/buckets/${segment(bucket)}/object`, { key, version });
}

/** The folder that contains a key: "a/b/" for "a/b/c". */
export function folderOf(key: string): string {
  return key.slice(0, key.lastIndexOf("/") + 1);
}

export function nameOf(key: string): string {
  return key.slice(folderOf(key).length) || key;
}

/** Each folder from the top down to `prefix`, with its last segment as the label. */
export function foldersTo(prefix: string): { label: string; prefix: string }[] {
  let path = "";
  return (prefix.match(/[^/]*\//g) ?? []).map((part) => ({
    label: part.replace(/(?<=.)\/$/s, ""),
    prefix: (path += part),
  }));
}
