import { href, type Need } from "../../shared";

/** A warehouse, a namespace in it, or a table or view in that. */
export interface Place {
  /** A warehouse, or another catalog. */
  warehouse: string;
  /** Empty for the warehouse itself. */
  namespace: string[];
  name?: string;
}

export interface TableName extends Place {
  name: string;
}

export type Kind = "table" | "view";

/** Splits at dots. A backslash makes the next character literal. */
export function splitLevels(text: string): string[] {
  const levels: string[] = [];
  let level = "";
  for (let i = 0; i < text.length; i++) {
    if (text[i] === ".") {
      levels.push(level);
      level = "";
      continue;
    }
    if (text[i] === "\\" && i + 1 < text.length) i++;
    level += text.charAt(i);
  }
  return text ? [...levels, level] : [];
}

/** Splits WAREHOUSE/NAMESPACE.TABLE. */
export function parseTableName(text: string): TableName | undefined {
  const slash = text.indexOf("/");
  const namespace = splitLevels(text.slice(slash + 1));
  const name = namespace.pop();
  return slash > 0 && namespace.length > 0 && name ? { warehouse: text.slice(0, slash), namespace, name } : undefined;
}

export function joinLevels(levels: string[]): string {
  return levels.map((level) => level.replace(/[.\\]/g, "\\$&")).join(".");
}

/** The name that the admin API and `firn table` take. A namespace's ends with a dot. */
export function qualifiedName({ warehouse, namespace, name = "" }: Place): string {
  return namespace.length > 0 ? `${warehouse}/${joinLevels([...namespace, name])}` : warehouse;
}

export function levelOf(place: Place): "table" | "namespace" | "warehouse" {
  if (place.name !== undefined) return "table";
  return place.namespace.length > 0 ? "namespace" : "warehouse";
}

/** The places that contain this one, starting with the warehouse. */
export function placesAbove({ warehouse, namespace, name }: Place): Place[] {
  const length = namespace.length + (name === undefined ? 0 : 1);
  return Array.from({ length }, (_, depth) => ({ warehouse, namespace: namespace.slice(0, depth) }));
}

export function titleOf({ warehouse, namespace, name }: Place): string {
  return name ?? namespace.at(-1) ?? warehouse;
}

/** The question whether the user has `action` on the place. */
export function need(action: string, { warehouse, namespace, name }: Place, within?: Need["within"]): Need {
  const resource = { bucket: warehouse, namespace: namespace.length > 0 ? namespace : undefined };
  return name === undefined ? { action, ...resource, within } : { action, ...resource, table: name };
}

export function tableHref(table: TableName, tab?: string): string {
  return href("/tables", { table: qualifiedName(table), tab });
}

export function entryHref(kind: Kind, entry: TableName): string {
  return href("/tables", { [kind]: qualifiedName(entry) });
}

/** The page of the place's namespace, or of its warehouse if it has none. */
export function scopeHref({ warehouse, namespace }: Place, query?: { tab?: string; dropped?: string }): string {
  return href("/tables", { warehouse, namespace: joinLevels(namespace) || undefined, ...query });
}

export function crumbsOf(place: Place): { label: string; href: string }[] {
  const above = placesAbove(place).map((each) => ({ label: titleOf(each), href: scopeHref(each) }));
  return [{ label: "Tables", href: "/tables" }, ...above];
}
