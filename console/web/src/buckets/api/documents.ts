/** The XML documents of S3 requests. */

import { ApiError, escapeXml, s3, type S3Request, s3Xml, xmlChildren, xmlText } from "../../shared";

export interface XmlNode {
  name: string;
  content: string | XmlNode[];
}

export interface Tag {
  key: string;
  value: string;
}

/** Children that are false or undefined are left out. */
export function node(name: string, content: string | (XmlNode | false | undefined)[]): XmlNode {
  return { name, content: typeof content === "string" ? content : content.filter((child) => !!child) };
}

/** No element for an empty text. */
export function optionalNode(name: string, text: string | undefined): XmlNode | undefined {
  return text ? node(name, text) : undefined;
}

export function nodeOf(element: Element): XmlNode {
  const children = [...element.children].map(nodeOf);
  return node(element.localName, children.length > 0 ? children : (element.textContent ?? ""));
}

export function serialize({ name, content }: XmlNode): string {
  return `<${name}>${typeof content === "string" ? escapeXml(content) : content.map(serialize).join("")}</${name}>`;
}

export function xmlChild(parent: Element | undefined, name: string): Element | undefined {
  return xmlChildren(parent, name)[0];
}

export function tagsOf(parent: Element | undefined): Tag[] {
  return xmlChildren(parent, "Tag").map((tag) => ({
    key: xmlText(tag, "Key") ?? "",
    value: xmlText(tag, "Value") ?? "",
  }));
}

export function tagNodes(tags: Tag[]): XmlNode[] {
  return tags.map(({ key, value }) => node("Tag", [node("Key", key), node("Value", value)]));
}

/** Browsers have no MD5, and offer SHA-256 only over HTTPS. */
function crc32(bytes: Uint8Array): string {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return btoa(String.fromCharCode(...[24, 16, 8, 0].map((shift) => (~crc >>> shift) & 0xff)));
}

/** Sends the document with a checksum, which DeleteObjects requires. The default method is PUT. */
export function sendDocument(request: S3Request, document: XmlNode): Promise<Response> {
  const body = new TextEncoder().encode(serialize(document));
  const headers = { ...request.headers, "Content-Type": "application/xml", "x-amz-checksum-crc32": crc32(body) };
  return s3({ method: "PUT", ...request, headers, body });
}

/** S3 reports a setting that was never stored as 404. */
export function isUnset(error: unknown): boolean {
  return error instanceof ApiError && error.status === 404 && !/^NoSuch(Bucket|Key|Version)$/.test(error.code);
}

export async function readSetting(request: S3Request): Promise<Element | undefined> {
  try {
    return await s3Xml(request);
  } catch (error) {
    if (isUnset(error)) return undefined;
    throw error;
  }
}

/** A slow copy or upload can fail after its status 200 has been sent. */
export function throwIfError(root: Element): void {
  if (root.localName !== "Error") return;
  throw new ApiError(500, xmlText(root, "Code") ?? "", xmlText(root, "Message") ?? "The request failed.");
}
