import { errorOf, unreachable } from "./errors";

export interface Call {
  method?: string;
  headers?: Record<string, string>;
  body?: XMLHttpRequestBodyInit;
  signal?: AbortSignal;
}

interface Authentication {
  csrfToken: string;
  /** Called when the server no longer accepts the session. */
  onRejected: () => void;
}

let authentication: Authentication | undefined;

let sessionEnd = new AbortController();

/** Aborts when the current session ends, so that queued work does not continue as the next user. */
export function sessionSignal(): AbortSignal {
  return sessionEnd.signal;
}

export function setAuthentication(next: Authentication | undefined): void {
  sessionEnd.abort();
  sessionEnd = new AbortController();
  authentication = next;
}

function headersOf({ method = "GET", headers }: Call): Record<string, string> {
  if (method === "GET" || method === "HEAD") return { ...headers };
  // Sign-in has no token yet. The header itself is something that another site's form cannot send.
  return { ...headers, "X-Firn-CSRF": authentication?.csrfToken ?? "none" };
}

async function checked(response: Response, sentWith: Authentication | undefined): Promise<Response> {
  if (response.ok) return response;
  // A late response to an earlier session must not end the current one.
  if (response.status === 401 && sentWith === authentication) sentWith?.onRejected();
  throw await errorOf(response);
}

/** Throws ApiError unless the status is 2xx, and the signal's reason if it is cancelled. */
export async function send(url: string, call: Call = {}): Promise<Response> {
  const sentWith = authentication;
  // Objects must not stay in the browser's cache after sign-out.
  const request = new Request(url, { ...call, headers: headersOf(call), cache: "no-store" });
  const response = await fetch(request).catch((error: unknown) => {
    const timedOut = error instanceof DOMException && error.name === "TimeoutError";
    if (!timedOut) call.signal?.throwIfAborted();
    throw unreachable();
  });
  return checked(response, sentWith);
}

function responseOf(request: XMLHttpRequest): Response {
  const headers = new Headers();
  for (const line of request.getAllResponseHeaders().split("\r\n")) {
    const colon = line.indexOf(":");
    if (colon > 0) headers.append(line.slice(0, colon), line.slice(colon + 1));
  }
  return new Response(request.responseText || null, { status: request.status, headers });
}

/** Like `send`, and reports the bytes sent so far, which `fetch` cannot do. */
export async function sendWithProgress(url: string, call: Call, onProgress: (bytes: number) => void) {
  const { signal } = call;
  signal?.throwIfAborted();
  const sentWith = authentication;
  const request = new XMLHttpRequest();
  const abort = () => request.abort();
  await new Promise((resolve) => {
    request.open(call.method ?? "GET", url);
    for (const [name, value] of Object.entries(headersOf(call))) request.setRequestHeader(name, value);
    request.upload.onprogress = (event) => onProgress(event.loaded);
    request.onloadend = resolve;
    signal?.addEventListener("abort", abort);
    request.send(call.body);
  });
  signal?.removeEventListener("abort", abort);
  signal?.throwIfAborted();
  if (request.status === 0) throw unreachable();
  return checked(responseOf(request), sentWith);
}
