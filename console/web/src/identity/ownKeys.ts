// The caller's own keys. The console's routes manage its service accounts where the server allows that, and the IAM API
// manages all its keys where a policy does.
import { consoleApi, s3Xml, type Session, xmlChildren, xmlText } from "../shared";
import type { NewKey } from "./api";

export interface OwnKey {
  access_key: string;
  enabled: boolean;
  created_unix_ms: number;
  /** Only the console's routes report these two. An expiry of 0 is never. */
  description?: string;
  expires_unix_ms?: number;
}

/** Returns the result element. Without UserName, an action concerns the caller. */
async function callIam(action: string, parameters: Record<string, string> = {}, signal?: AbortSignal) {
  const body = new URLSearchParams({ Action: action, Version: "2010-05-08", ...parameters });
  return xmlChildren(await s3Xml({ method: "POST", body, signal }), `${action}Result`)[0];
}

async function listIamKeys(signal: AbortSignal): Promise<OwnKey[]> {
  const keys: OwnKey[] = [];
  let marker: string | undefined;
  do {
    const page = await callIam("ListAccessKeys", marker ? { Marker: marker } : {}, signal);
    for (const member of xmlChildren(xmlChildren(page, "AccessKeyMetadata")[0], "member")) {
      keys.push({
        access_key: xmlText(member, "AccessKeyId") ?? "",
        enabled: xmlText(member, "Status") === "Active",
        created_unix_ms: Date.parse(xmlText(member, "CreateDate") ?? ""),
      });
    }
    marker = xmlText(page, "Marker");
  } while (marker);
  return keys;
}

export async function listOwnKeys({ key_actions: actions }: Session, signal: AbortSignal): Promise<OwnKey[]> {
  const keys = actions.includes("iam:ListAccessKeys") ? await listIamKeys(signal) : [];
  if (actions.includes("admin:ListServiceAccounts")) {
    keys.push(...(await consoleApi.get<{ keys: OwnKey[] }>("keys", undefined, signal)).keys);
  }
  return [...new Map(keys.map((key) => [key.access_key, key])).values()];
}

export function createServiceAccount(description: string, expires_in_seconds: number): Promise<NewKey> {
  return consoleApi.post<NewKey>("keys", undefined, { description, expires_in_seconds });
}

export async function createIamKey(): Promise<NewKey> {
  const [key] = xmlChildren(await callIam("CreateAccessKey"), "AccessKey");
  return { access_key: xmlText(key, "AccessKeyId") ?? "", secret_key: xmlText(key, "SecretAccessKey") ?? "" };
}

/** The ways in which the caller may change one of its keys. */
export function changesOf({ key_actions: actions }: Session, { access_key, expires_unix_ms }: OwnKey) {
  const ifUsable = <Send>(right: string, send: Send) => (actions.includes(right) ? { right, send } : undefined);
  const isServiceAccount = expires_unix_ms !== undefined;
  const change = ifUsable("iam:UpdateAccessKey", (enabled: boolean) =>
    callIam("UpdateAccessKey", { AccessKeyId: access_key, Status: enabled ? "Active" : "Inactive" }),
  );
  const byIam = ifUsable("iam:DeleteAccessKey", () => callIam("DeleteAccessKey", { AccessKeyId: access_key }));
  const byConsole = ifUsable("admin:RemoveServiceAccount", () => consoleApi.delete("keys", { access_key }));
  return { change, remove: byIam ?? (isServiceAccount ? byConsole : undefined) };
}
