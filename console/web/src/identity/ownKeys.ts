// The caller's own keys, through the IAM API. Unlike the admin API, it can grant rights to one user's keys alone.
import { s3Xml, xmlChildren, xmlText } from "../shared";
import type { NewKey } from "./api";

export interface OwnKey {
  id: string;
  enabled: boolean;
  createdMs: number;
}

/** Returns the result element. Without UserName, an action concerns the caller. */
async function callIam(action: string, parameters: Record<string, string> = {}, signal?: AbortSignal) {
  const body = new URLSearchParams({ Action: action, Version: "2010-05-08", ...parameters });
  return xmlChildren(await s3Xml({ method: "POST", body, signal }), `${action}Result`)[0];
}

export async function listOwnKeys(signal: AbortSignal): Promise<OwnKey[]> {
  const keys: OwnKey[] = [];
  let marker: string | undefined;
  do {
    const page = await callIam("ListAccessKeys", marker ? { Marker: marker } : {}, signal);
    for (const member of xmlChildren(xmlChildren(page, "AccessKeyMetadata")[0], "member")) {
      keys.push({
        id: xmlText(member, "AccessKeyId") ?? "",
        enabled: xmlText(member, "Status") === "Active",
        createdMs: Date.parse(xmlText(member, "CreateDate") ?? ""),
      });
    }
    marker = xmlText(page, "Marker");
  } while (marker);
  return keys;
}

export async function createOwnKey(): Promise<NewKey> {
  const [key] = xmlChildren(await callIam("CreateAccessKey"), "AccessKey");
  return { access_key: xmlText(key, "AccessKeyId") ?? "", secret_key: xmlText(key, "SecretAccessKey") ?? "" };
}

export function enableOwnKey(id: string, enabled: boolean) {
  return callIam("UpdateAccessKey", { AccessKeyId: id, Status: enabled ? "Active" : "Inactive" });
}

export function removeOwnKey(id: string) {
  return callIam("DeleteAccessKey", { AccessKeyId: id });
}
