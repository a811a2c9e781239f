import { parseXml, s3, xmlChildren } from "../../shared";
import { isUnset, node, nodeOf, sendDocument, serialize, type XmlNode } from "../api/documents";

const QUERY = { lifecycle: "" };
const MINIMUM_SIZE = "x-amz-transition-default-minimum-object-size";

interface Configuration {
  rules: Element[];
  /** The part of the configuration that travels outside its document. */
  headers: Record<string, string>;
}

export async function readConfiguration(bucket: string, signal?: AbortSignal): Promise<Configuration> {
  try {
    const response = await s3({ bucket, query: QUERY, signal });
    const minimum = response.headers.get(MINIMUM_SIZE);
    const rules = xmlChildren(parseXml(await response.text()), "Rule");
    return { rules, headers: minimum ? { [MINIMUM_SIZE]: minimum } : {} };
  } catch (error) {
    if (isUnset(error)) return { rules: [], headers: {} };
    throw error;
  }
}

/**
 * Adds a rule (no `before`), replaces one, or removes one (no `after`). S3 can only replace all rules, so this reads
 * them again, and keeps the changes that other clients have made since the page was loaded.
 */
export async function changeRule(bucket: string, before: Element | undefined, after: XmlNode | undefined) {
  const { rules, headers } = await readConfiguration(bucket);
  const nodes = rules.map(nodeOf);
  const index = before ? nodes.map(serialize).indexOf(serialize(nodeOf(before))) : nodes.length;
  if (index < 0) throw new Error("Someone else has changed or removed this rule. Reload the page.");
  nodes.splice(index, 1, ...(after ? [after] : []));
  if (nodes.length === 0) await s3({ method: "DELETE", bucket, query: QUERY });
  else await sendDocument({ bucket, query: QUERY, headers }, node("LifecycleConfiguration", nodes));
}
