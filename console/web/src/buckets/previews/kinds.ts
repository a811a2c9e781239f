export type PreviewKind = "image" | "json" | "parquet" | "text";

const IMAGE_TYPES = new Map([
  ...["png", "gif", "webp", "avif", "bmp", "jpeg"].map((name) => [name, `image/${name}`] as const),
  ["jpg", "image/jpeg"],
  ["ico", "image/x-icon"],
  ["svg", "image/svg+xml"],
]);

function extensionOf(key: string): string {
  return /\.(\w+)$/.exec(key)?.[1]?.toLowerCase() ?? "";
}

/** Many clients store every object as binary/octet-stream, so the extension counts too. */
export function imageType(key: string, contentType: string): string | undefined {
  const stored = contentType.split(";")[0]?.trim().toLowerCase() ?? "";
  return [...IMAGE_TYPES.values()].includes(stored) ? stored : IMAGE_TYPES.get(extensionOf(key));
}

/** An unknown object is tried as text. */
export function previewKind(key: string, contentType: string): PreviewKind {
  const extension = extensionOf(key);
  if (["parquet", "parq", "pq"].includes(extension) || contentType.includes("parquet")) return "parquet";
  if (imageType(key, contentType)) return "image";
  return extension === "json" || /[/+]json\b/.test(contentType) ? "json" : "text";
}
