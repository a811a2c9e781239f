import { href } from "../../shared";

export interface TableName {
  /** A warehouse, or another catalog. */
  warehouse: string;
  namespace: string[];
  name: string;
}

/** Splits WAREHOUSE/NAMESPACE.TABLE. A backslash makes the next character literal. */
export function parseTableName(text: string): TableName | undefined {
  const slash = text.indexOf("/");
  const namespace: string[] = [];
  let name = "";
  for (let i = slash + 1; i < text.length; i++) {
    if (text[i] === ".") {
      namespace.push(name);
      name = "";
      continue;
    }
    if (text[i] === "\\" && i + 1 < text.length) i++;
    name += text.charAt(i);
  }
  return slash > 0 && namespace.length > 0 && name ? { warehouse: text.slice(0, slash), namespace, name } : undefined;
}

export function joinLevels(levels: string[]): string {
  return levels.map((level) => level.replace(/[.\\]/g, "\\$&")).join(".");
}

/** The name that the admin API and `firn table` take. */
export function qualifiedName(table: TableName): string {
  return `${table.warehouse}/${joinLevels([...table.namespace, table.name])}`;
}

/** The table, its namespace and its warehouse, as `firn grant` takes them. */
export function grantTargets({ warehouse, namespace, name }: TableName): [string, string, string] {
  const path = (levels: string[]) => `${warehouse}/${joinLevels(levels).replaceAll("*", "\\*")}`;
  return [path([...namespace, name]), `${path(namespace)}.*`, warehouse];
}

export function tableHref(table: TableName, tab?: string): string {
  return href("/tables", { table: qualifiedName(table), tab });
}
