import { type Call, send, sendWithProgress } from "./transport";
import { basePath, href, type Query, s3Url } from "./urls";
import { parseXml } from "./xml";

const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** Integers that a JavaScript number cannot hold, such as Iceberg's snapshot ids, become strings. */
function parseJson(text: string): unknown {
  const isUnsafe = (token: string) => /^-?\d{16,}$/.test(token) && !Number.isSafeInteger(Number(token));
  return JSON.parse(text.replace(stringOrNumber, (token) => (isUnsafe(token) ? `"${token}"` : token)));
}

/** A bigint becomes an exact number. */
function formatJson(value: unknown): string {
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value ?? null);
  if (Array.isArray(value)) return `[${value.map(formatJson).join()}]`;
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{${members.map(([name, member]) => `${JSON.stringify(name)}:${formatJson(member)}`).join()}}`;
}

async function callJson<T>(url: string, call: Call): Promise<T> {
  const text = await (await send(url, call)).text();
  return (text ? parseJson(text) : null) as T;
}

function jsonClient(root: string) {
  const base = basePath + root;
  const withBody =
    (method: string) =>
    <T = unknown>(path: string, query?: Query, body?: unknown) =>
      callJson<T>(
        href(base + path, query),
        body === undefined
          ? { method }
          : { method, body: formatJson(body), headers: { "Content-Type": "application/json" } },
      );
  return {
    get: <T>(path: string, query?: Query, signal?: AbortSignal) => callJson<T>(href(base + path, query), { signal }),
    post: withBody("POST"),
    put: withBody("PUT"),
    delete: withBody("DELETE"),
  };
}

export const admin = jsonClient("/api/firn/admin/v1/");
export const catalog = jsonClient("/api/_iceberg/v1/");
export const consoleApi = jsonClient("/console/v1/");

export interface S3Request extends Call {
  bucket?: string;
  key?: string;
  query?: Query;
}

export function s3({ bucket, key, query, ...call }: S3Request): Promise<Response> {
  return send(s3Url(bucket, key, query), call);
}

/** The root element of the response. */
export async function s3Xml(request: S3Request): Promise<Element> {
  return parseXml(await (await s3(request)).text());
}

export function s3Upload(request: S3Request & { onProgress: (bytes: number) => void }): Promise<Response> {
  const { bucket, key, query, onProgress, ...call } = request;
  return sendWithProgress(s3Url(bucket, key, query), { method: "PUT", ...call }, onProgress);
}
