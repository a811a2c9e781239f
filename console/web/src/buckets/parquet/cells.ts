import type { LeafData } from "./chunks";
import { CELL_CHARACTERS_MAX } from "./limits";
import { type Field, listElement, repeatedChild } from "./schema";
import { formatValue, isText } from "./values";

interface Cursor extends LeafData {
  position: number;
}

/** Assembles the rows of a top-level column from the levels of its leaves, as text that resembles JSON. */
export class CellWriter {
  private readonly cursors = new Map<Field, Cursor>();
  private text = "";

  constructor(
    private readonly column: Field,
    leaves: Map<Field, LeafData>,
  ) {
    for (const [leaf, data] of leaves) this.cursors.set(leaf, { ...data, position: 0 });
  }

  /** Returns the cell of the next row. */
  next(): string | null {
    if (this.column.element.repetition_type !== "REPEATED" && this.skipIfAbsent(this.column)) return null;
    this.text = "";
    this.field(this.column);
    return this.isFull() ? `${this.text.slice(0, CELL_CHARACTERS_MAX)}…` : this.text;
  }

  private isFull(): boolean {
    return this.text.length > CELL_CHARACTERS_MAX;
  }

  private write(text: string): void {
    if (!this.isFull()) this.text += text;
  }

  private cursor(field: Field): Cursor {
    const cursor = this.cursors.get(field.leaves[0] ?? field);
    if (!cursor) throw new Error("a column is missing");
    return cursor;
  }

  /** A null or an empty list takes one entry in every leaf below it. */
  private skipIfAbsent(field: Field): boolean {
    const { definitionLevels, position } = this.cursor(field);
    const level = definitionLevels[position];
    if (level === undefined) throw new Error("a column has too few values");
    if (level >= field.definitionLevel) return false;
    for (const leaf of field.leaves) this.cursor(leaf).position++;
    return true;
  }

  private repeat(field: Field, brackets: "[]" | "{}", item: () => void): void {
    const cursor = this.cursor(field);
    this.write(brackets.charAt(0));
    if (!this.skipIfAbsent(field)) {
      item();
      while (cursor.repetitionLevels[cursor.position] === field.repetitionLevel) {
        this.write(", ");
        item();
      }
    }
    this.write(brackets.charAt(1));
  }

  private field(field: Field): void {
    if (field.element.repetition_type === "REPEATED") this.repeat(field, "[]", () => this.value(field));
    else if (this.skipIfAbsent(field)) this.write("null");
    else this.value(field);
  }

  private value(field: Field): void {
    const list = repeatedChild(field, "LIST");
    const map = repeatedChild(field, "MAP");
    if (field.children.length === 0) {
      this.leaf(field);
    } else if (list) {
      const element = listElement(field, list);
      this.repeat(list, "[]", () => (element === list ? this.value(list) : this.field(element)));
    } else if (map?.children.length) {
      this.repeat(map, "{}", () => this.join(map.children, ": ", false));
    } else {
      this.write("{");
      this.join(field.children, ", ", true);
      this.write("}");
    }
  }

  private join(fields: Field[], separator: string, withNames: boolean): void {
    fields.forEach((field, index) => {
      if (index > 0) this.write(separator);
      if (withNames) this.write(`${field.element.name}: `);
      this.field(field);
    });
  }

  private leaf(field: Field): void {
    const cursor = this.cursor(field);
    const value = cursor.values[cursor.position++];
    if (this.isFull()) return;
    const text = formatValue(field, value);
    this.write(this.text !== "" && isText(field) ? JSON.stringify(text) : text);
  }
}
