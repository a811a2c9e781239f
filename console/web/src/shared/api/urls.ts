/** Undefined values are left out. An empty string gives a subresource such as `?versioning=`. A list repeats the name. */
export type Query = Record<string, string | number | boolean | string[] | undefined>;

/** The path below which the console is served, such as "/minio/ui". Every script lies in its folder assets/. */
export const basePath = new URL("..", import.meta.url).pathname.slice(0, -1);

/** Encodes one path segment or query value, slashes included. */
export function segment(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);
}

export function href(path: string, query: Query = {}): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    [value ?? []].flat().map((each) => `${segment(name)}=${segment(String(each))}`),
  );
  return pairs.length > 0 ? `${path}?${pairs.join("&")}` : path;
}

/**
 * Browsers remove the path segments `.` and `..`, even if the dots are percent-encoded. Encoding the slashes around
 * them keeps the key intact.
 */
function objectPath(key: string): string {
  if (key === "." || key === "..") return `%2F${key}`;
  const parts = key.split("/");
  const isPlain = parts.every((part) => part !== "." && part !== "..");
  return `/${parts.map(segment).join(isPlain ? "/" : "%2F")}`;
}

export function s3Url(bucket?: string, key?: string, query?: Query): string {
  return href(`${basePath}/api/${segment(bucket ?? "")}${key ? objectPath(key) : ""}`, query);
}
