/** Bucket settings that are a list of rules. */

import { parseXml, s3 } from "../../shared";
import { isUnset, node, nodeOf, sendDocument, serialize, type XmlNode } from "./documents";

export interface RuleDocument {
  subresource: string;
  root: string;
  /** Matches the names of the root's children that are rules. */
  rule: RegExp;
  /** A part of the configuration that travels outside its document. */
  header?: string;
  /** S3 has no DELETE for it, and takes an empty document instead. */
  hasNoDelete?: boolean;
}

async function readDocument(bucket: string, { subresource, header }: RuleDocument, signal?: AbortSignal) {
  try {
    const response = await s3({ bucket, query: { [subresource]: "" }, signal });
    const value = header && response.headers.get(header);
    return { children: [...parseXml(await response.text()).children], headers: value ? { [header]: value } : {} };
  } catch (error) {
    if (isUnset(error)) return { children: [], headers: {} };
    throw error;
  }
}

export async function readRules(bucket: string, kind: RuleDocument, signal: AbortSignal): Promise<Element[]> {
  return (await readDocument(bucket, kind, signal)).children.filter(({ localName }) => kind.rule.test(localName));
}

/**
 * Adds a rule (no `before`), replaces one, or removes one (no `after`). S3 can only replace all rules, so this reads
 * them again, and keeps the changes that other clients have made since the page was loaded.
 */
export async function changeRule(bucket: string, kind: RuleDocument, before?: Element, after?: XmlNode) {
  const { children, headers } = await readDocument(bucket, kind);
  const nodes = children.map(nodeOf);
  const index = before ? nodes.map(serialize).indexOf(serialize(nodeOf(before))) : nodes.length;
  if (index < 0) throw new Error("Someone else has changed or removed this rule. Reload the page.");
  nodes.splice(index, 1, ...(after ? [after] : []));
  const request = { bucket, query: { [kind.subresource]: "" } };
  if (!kind.hasNoDelete && !nodes.some(({ name }) => kind.rule.test(name))) await s3({ ...request, method: "DELETE" });
  else await sendDocument({ ...request, headers }, node(kind.root, nodes));
}
