import { parseXml, xmlText } from "./xml";

/** A failed request. `status` is 0 if the server did not respond. */
export class ApiError extends Error {
  constructor(
    readonly status: number,
    readonly code: string,
    message: string,
  ) {
    super(message);
    this.name = "ApiError";
  }
}

interface JsonError {
  code?: string;
  message?: string;
  error?: { type?: string; message?: string };
}

function parseErrorBody(body: string): { code?: string; message?: string } {
  try {
    if (body.trimStart().startsWith("<")) {
      const root = parseXml(body);
      return { code: xmlText(root, "Code"), message: xmlText(root, "Message") };
    }
    const json = JSON.parse(body) as JsonError;
    return json.error ? { code: json.error.type, message: json.error.message } : json;
  } catch {
    // Responses to HEAD have no body, and a proxy may send its own page.
    return {};
  }
}

/** Reads an error in the format of S3 and the admin API (XML), of the catalog, or of the console (both JSON). */
export async function errorOf(response: Response): Promise<ApiError> {
  const { code, message } = parseErrorBody(await response.text().catch(() => ""));
  return new ApiError(response.status, code ?? "", message || `The server responded with status ${response.status}.`);
}

export function unreachable(): ApiError {
  return new ApiError(0, "Unreachable", "The server did not respond. Check that it is running and reachable.");
}

export function isDenied(error: unknown): boolean {
  return error instanceof ApiError && error.status === 403;
}

/** A 403 may have another reason, such as a quota or an object lock, which its message then gives. */
export function isMissingRight(error: unknown, right: string): boolean {
  if (!(error instanceof ApiError) || error.status !== 403) return false;
  return error.code === "" || /^access denied\.?$/i.test(error.message) || error.message.includes(right);
}

export function isNotFound(error: unknown): boolean {
  return error instanceof ApiError && error.status === 404;
}

export function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
