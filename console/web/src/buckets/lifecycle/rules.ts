/** Converts between a lifecycle rule in S3's XML and the values of its form. Numbers stay text, and empty means unset. */

import { xmlChildren, xmlText } from "../../shared";
import { node, nodeOf, optionalNode, type Tag, tagNodes, tagsOf, xmlChild, type XmlNode } from "../api/documents";
import type { RuleDocument } from "../api/rules";

/** A number of days, or a date such as "2030-01-31". */
export const LIFECYCLE: RuleDocument = {
  subresource: "lifecycle",
  root: "LifecycleConfiguration",
  rule: /^Rule$/,
  header: "x-amz-transition-default-minimum-object-size",
};

export interface When {
  days: string;
  date: string;
}

export interface Transition extends When {
  tier: string;
  /** For noncurrent versions: how many of the newest are left alone. */
  keep: string;
}

export interface Rule {
  id: string;
  enabled: boolean;
  filter: { prefix: string; tags: Tag[]; sizeAbove: string; sizeBelow: string };
  expiration: When & { markers: boolean };
  transitions: Transition[];
  noncurrentExpiration: { days: string; keep: string };
  noncurrentTransitions: Transition[];
  abortDays: string;
}

function transitionOf(element: Element): Transition {
  return {
    tier: xmlText(element, "StorageClass") ?? "",
    days: xmlText(element, "Days") ?? xmlText(element, "NoncurrentDays") ?? "",
    date: xmlText(element, "Date")?.slice(0, 10) ?? "",
    keep: xmlText(element, "NewerNoncurrentVersions") ?? "",
  };
}

/** Without an element, the values of a new rule. */
export function ruleOf(element: Element | undefined): Rule {
  const text = (parent: Element | undefined, name: string) => xmlText(parent, name) ?? "";
  const filter = xmlChild(element, "Filter");
  const conditions = xmlChild(filter, "And") ?? filter ?? element;
  const expiration = xmlChild(element, "Expiration");
  const noncurrent = xmlChild(element, "NoncurrentVersionExpiration");
  return {
    id: text(element, "ID"),
    enabled: text(element, "Status") !== "Disabled",
    filter: {
      prefix: text(conditions, "Prefix"),
      tags: tagsOf(conditions),
      sizeAbove: text(conditions, "ObjectSizeGreaterThan"),
      sizeBelow: text(conditions, "ObjectSizeLessThan"),
    },
    expiration: {
      days: text(expiration, "Days"),
      date: text(expiration, "Date").slice(0, 10),
      markers: text(expiration, "ExpiredObjectDeleteMarker") === "true",
    },
    transitions: xmlChildren(element, "Transition").map(transitionOf),
    noncurrentExpiration: {
      days: text(noncurrent, "NoncurrentDays"),
      keep: text(noncurrent, "NewerNoncurrentVersions"),
    },
    noncurrentTransitions: xmlChildren(element, "NoncurrentVersionTransition").map(transitionOf),
    abortDays: text(xmlChild(element, "AbortIncompleteMultipartUpload"), "DaysAfterInitiation"),
  };
}

function unlessEmpty(name: string, children: (XmlNode | false | undefined)[]): XmlNode[] {
  return children.some(Boolean) ? [node(name, children)] : [];
}

function whenNodes({ days, date }: When, daysName: string) {
  return [optionalNode(daysName, days), optionalNode("Date", date && `${date}T00:00:00Z`)];
}

function transitionNodes(transitions: Transition[], name: string, daysName: string): XmlNode[] {
  return transitions.map((each) =>
    node(name, [
      ...whenNodes(each, daysName),
      optionalNode("NewerNoncurrentVersions", each.keep),
      node("StorageClass", each.tier),
    ]),
  );
}

function filterNode({ prefix, tags, sizeAbove, sizeBelow }: Rule["filter"]): XmlNode {
  const conditions = [
    optionalNode("Prefix", prefix),
    ...tagNodes(tags),
    optionalNode("ObjectSizeGreaterThan", sizeAbove),
    optionalNode("ObjectSizeLessThan", sizeBelow),
  ].filter(Boolean);
  return node("Filter", conditions.length > 1 ? [node("And", conditions)] : conditions);
}

/** For each part of the form: the elements that hold it, and how to write them. */
const PARTS: Record<keyof Rule, { elements: string[]; write: (rule: Rule) => XmlNode[] }> = {
  id: { elements: ["ID"], write: ({ id }) => (id ? [node("ID", id)] : []) },
  enabled: { elements: ["Status"], write: ({ enabled }) => [node("Status", enabled ? "Enabled" : "Disabled")] },
  filter: { elements: ["Filter", "Prefix"], write: ({ filter }) => [filterNode(filter)] },
  expiration: {
    elements: ["Expiration"],
    write: ({ expiration }) =>
      unlessEmpty("Expiration", [
        ...whenNodes(expiration, "Days"),
        expiration.markers && node("ExpiredObjectDeleteMarker", "true"),
      ]),
  },
  transitions: {
    elements: ["Transition"],
    write: ({ transitions }) => transitionNodes(transitions, "Transition", "Days"),
  },
  noncurrentExpiration: {
    elements: ["NoncurrentVersionExpiration"],
    write: ({ noncurrentExpiration: { days, keep } }) =>
      unlessEmpty("NoncurrentVersionExpiration", [
        optionalNode("NoncurrentDays", days),
        optionalNode("NewerNoncurrentVersions", keep),
      ]),
  },
  noncurrentTransitions: {
    elements: ["NoncurrentVersionTransition"],
    write: (rule) => transitionNodes(rule.noncurrentTransitions, "NoncurrentVersionTransition", "NoncurrentDays"),
  },
  abortDays: {
    elements: ["AbortIncompleteMultipartUpload"],
    write: (rule) =>
      unlessEmpty("AbortIncompleteMultipartUpload", [optionalNode("DaysAfterInitiation", rule.abortDays)]),
  },
};

/** Writes only the parts that differ from the stored rule. All other elements stay exactly as they are. */
export function ruleNode(rule: Rule, stored: Element | undefined): XmlNode {
  const before = ruleOf(stored);
  // S3 counts newer versions only in a rule with a <Filter>, which then replaces the older form with <Prefix>.
  const needsFilter =
    !xmlChild(stored, "Filter") && [rule.noncurrentExpiration, ...rule.noncurrentTransitions].some(({ keep }) => keep);
  const changed = (Object.keys(PARTS) as (keyof Rule)[])
    .filter(
      (part) =>
        !stored || (part === "filter" && needsFilter) || JSON.stringify(rule[part]) !== JSON.stringify(before[part]),
    )
    .map((part) => PARTS[part]);
  const replaced = changed.flatMap(({ elements }) => elements);
  const kept = [...(stored?.children ?? [])].filter(({ localName }) => !replaced.includes(localName));
  return node("Rule", [...kept.map(nodeOf), ...changed.flatMap(({ write }) => write(rule))]);
}
