/** The root element. The document is inert: nothing in it runs or is fetched. */
export function parseXml(text: string): Element {
  const root = new DOMParser().parseFromString(text, "application/xml").documentElement;
  if (root.localName === "parsererror" || root.getElementsByTagName("parsererror").length > 0) {
    throw new Error("The server's response is not valid XML.");
  }
  return root;
}

export function xmlChildren(parent: Element | undefined, name: string): Element[] {
  return parent ? [...parent.children].filter((child) => child.localName === name) : [];
}

/** The text of the first child with this name. */
export function xmlText(parent: Element | undefined, name: string): string | undefined {
  return xmlChildren(parent, name)[0]?.textContent ?? undefined;
}

/** Also escapes tabs and line ends, which XML parsers would normalise. */
export function escapeXml(text: string): string {
  return text.replace(/[<>&"'\t\r\n]/g, (character) => `&#${character.charCodeAt(0)};`);
}
