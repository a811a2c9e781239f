/** The fields of a rule's form. Each reads and changes its own elements, and leaves all others as they are. */

import type { Need } from "../../shared";
import { node, type XmlNode } from "../api/documents";
import type { RuleDocument } from "../api/rules";

interface Binding {
  read: (rule: XmlNode) => string[];
  write: (rule: XmlNode, values: string[]) => XmlNode;
}

export interface Field extends Binding {
  label: string;
  description?: string;
  /** "lines" has a value in each line, "choices" any of `choices`, and "switch" the value Enabled or Disabled. */
  input: "text" | "number" | "lines" | "choices" | "switch" | "target";
  choices?: string[];
  required?: boolean;
}

export interface RuleKind extends RuleDocument {
  title: string;
  description: string;
  /** As in "Add CORS rule". */
  noun: string;
  readAction: string;
  writeAction: string;
  /** The rights that saving needs besides `writeAction`. */
  alsoNeeds?: (bucket: string) => Need[];
  /** Each site has its own rules, so a replica accepts changes. */
  isLocal?: boolean;
  /** The admin route that lists the choices of a "target" field, and its action. */
  targets?: { path: string; action: string };
  newRule: (others: XmlNode[]) => XmlNode;
  fieldsOf: (rule: XmlNode) => Field[];
}

export function childrenOf({ content }: XmlNode, name?: string): XmlNode[] {
  return typeof content === "string" ? [] : content.filter((child) => name === undefined || child.name === name);
}

export function nodesAt(parent: XmlNode, path: string[]): XmlNode[] {
  return path.reduce((found, name) => found.flatMap((each) => childrenOf(each, name)), [parent]);
}

export function textsAt(parent: XmlNode, path: string[]): string[] {
  return nodesAt(parent, path).flatMap(({ content }) => (typeof content === "string" && content ? [content] : []));
}

/** Replaces the elements at the end of the path. It creates the elements above them if they are missing. */
export function withNodes(parent: XmlNode, [name, ...rest]: string[], nodes: XmlNode[]): XmlNode {
  if (name === undefined) return parent;
  const replacement =
    rest.length === 0 ? nodes : [withNodes(childrenOf(parent, name)[0] ?? node(name, []), rest, nodes)];
  const others = childrenOf(parent).filter((child) => child.name !== name);
  const index = childrenOf(parent).findIndex((child) => child.name === name);
  return node(parent.name, others.toSpliced(index < 0 ? others.length : index, 0, ...replacement));
}

/** One element for each value. */
export function at(...path: string[]): Binding {
  const leaf = (value: string) => node(path.at(-1) ?? "", value);
  return { read: (rule) => textsAt(rule, path), write: (rule, values) => withNodes(rule, path, values.map(leaf)) };
}
