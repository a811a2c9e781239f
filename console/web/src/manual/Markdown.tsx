// Renders the manual's Markdown as React elements. HTML in a page stays text.
import { imageUrls, pages } from "manual:contents";
import { lexer, type MarkedToken, type Token, type Tokens } from "marked";
import { createContext, Fragment, type ReactNode, useContext, useMemo } from "react";

import { CodeBlock, manualHref, ScrollBox, TextLink } from "../shared";
import classes from "./manual.module.css";

const ENTITIES: Record<string, string> = { "&amp;": "&", "&lt;": "<", "&gt;": ">", "&quot;": '"', "&nbsp;": "\u00a0" };

/** A longer cell has a minimum width, so that a narrow screen does not show it one word a line. */
const PROSE_CHARACTERS = 40;

/** The path of the page below docs/, and the ids of its headings. */
const PageContext = createContext({ path: "", ids: new Map<Token, string>() });

function plainText(tokens: Token[]): string {
  const textOf = (token: MarkedToken) =>
    "tokens" in token && token.tokens ? plainText(token.tokens) : "text" in token ? token.text : "";
  return (tokens as MarkedToken[]).map(textOf).join("");
}

/** The ids that GitHub gives to headings, which the manual's links use. */
function headingIds(tokens: Token[]): Map<Token, string> {
  const uses = new Map<string, number>();
  const ids = new Map<Token, string>();
  for (const heading of tokens.filter((token) => token.type === "heading")) {
    const id = plainText([heading])
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-");
    const count = uses.get(id) ?? 0;
    uses.set(id, count + 1);
    ids.set(heading, count > 0 ? `${id}-${count}` : id);
  }
  return ids;
}

/** `file` is the target's path in the source tree. `name` is that below docs/, or empty for a file elsewhere. */
function useTarget(href: string): { file: string; name: string; hash: string } {
  const { pathname, hash } = new URL(href, `${location.origin}/docs/${useContext(PageContext).path}`);
  return { file: pathname.slice(1), name: /^\/docs\/(.*)/.exec(pathname)?.[1] ?? "", hash };
}

export function isFolder(name: string): boolean {
  return [...pages.keys()].some((path) => path.startsWith(`${name}/`));
}

function RelativeLink({ href, children }: { href: string; children: ReactNode }) {
  const { file, name, hash } = useTarget(href);
  if (name === useContext(PageContext).path && hash) return <a href={hash}>{children}</a>;
  if (pages.has(name)) return <TextLink href={manualHref(name) + hash}>{children}</TextLink>;
  const folder = name.replace(/\/$/, "");
  if (isFolder(folder)) return <TextLink href={`/manual/${folder}`}>{children}</TextLink>;
  // The console does not have this file, so say where it is. cmake/InstallGenerated.cmake uses the same words.
  return (
    <>
      {children} (<code>{file + hash}</code> in the source)
    </>
  );
}

function PageLink({ token: { href, raw, tokens } }: { token: Tokens.Link }) {
  const text = render(tokens);
  // A bare address in the text is an example, such as an endpoint.
  if (!/^[[<]/.test(raw)) return text;
  if (!/^[a-z][a-z\d+.-]*:/i.test(href)) return <RelativeLink href={href}>{text}</RelativeLink>;
  if (!/^https?:/.test(href)) return text;
  return (
    <a href={href} target="_blank" rel="noreferrer">
      {text}
    </a>
  );
}

function Picture({ token: { href, text } }: { token: Tokens.Image }) {
  const url = imageUrls.get(useTarget(href).name);
  return url ? <img src={url} alt={text} /> : text;
}

function Heading({ token }: { token: Tokens.Heading }) {
  const Tag = `h${Math.max(2, token.depth)}` as "h2";
  return (
    <Tag id={useContext(PageContext).ids.get(token)} tabIndex={-1}>
      {render(token.tokens)}
    </Tag>
  );
}

function Table({ token: { header, rows } }: { token: Tokens.Table }) {
  const cell = ({ header: isHeader, text, tokens, align }: Tokens.TableCell, index: number) => {
    const Tag = isHeader && text ? "th" : "td";
    return (
      <Tag
        key={index}
        style={{ textAlign: align ?? "left", minWidth: plainText(tokens).length > PROSE_CHARACTERS ? "11em" : 0 }}
      >
        {render(tokens)}
      </Tag>
    );
  };
  return (
    <ScrollBox label="Table">
      <table>
        <thead>
          <tr>{header.map(cell)}</tr>
        </thead>
        <tbody>
          {rows.map((row, index) => (
            <tr key={index}>{row.map(cell)}</tr>
          ))}
        </tbody>
      </table>
    </ScrollBox>
  );
}

function List({ token: { ordered, start, items } }: { token: Tokens.List }) {
  const children = items.map((item, index) => <li key={index}>{render(item.tokens)}</li>);
  return ordered ? <ol start={start || 1}>{children}</ol> : <ul>{children}</ul>;
}

function renderToken(token: MarkedToken): ReactNode {
  switch (token.type) {
    case "heading":
      return <Heading token={token} />;
    case "paragraph":
      return <p>{render(token.tokens)}</p>;
    case "blockquote":
      return <blockquote>{render(token.tokens)}</blockquote>;
    case "list":
      return <List token={token} />;
    case "table":
      return <Table token={token} />;
    case "code":
      return <CodeBlock code={token.text} label="example" maxHeight="none" />;
    case "link":
      return <PageLink token={token} />;
    case "image":
      return <Picture token={token} />;
    case "strong":
      return <strong>{render(token.tokens)}</strong>;
    case "em":
      return <em>{render(token.tokens)}</em>;
    case "codespan":
      return <code>{token.text}</code>;
    case "escape":
      return token.text;
    case "text":
      return token.tokens ? render(token.tokens) : token.text.replace(/&\w+;/g, (name) => ENTITIES[name] ?? name);
    case "checkbox":
      return token.checked ? "☑ " : "☐ ";
    case "def":
      return null;
    case "hr":
      return <hr />;
    case "br":
      return <br />;
    case "html":
      return /^<br\s*\/?>$/.test(token.raw) ? <br /> : token.raw.replace(/<!--.*?-->/gs, "");
    default:
      return token.raw;
  }
}

function render(tokens: Token[]): ReactNode {
  return (tokens as MarkedToken[]).map((token, index) => <Fragment key={index}>{renderToken(token)}</Fragment>);
}

/** A page without its title. */
export function Markdown({ path, text }: { path: string; text: string }) {
  const tokens = useMemo(() => lexer(text), [text]);
  const page = useMemo(() => ({ path, ids: headingIds(tokens) }), [path, tokens]);
  const title = tokens.find((token) => token.type === "heading");
  return (
    <PageContext value={page}>
      <article className={classes.article}>{render(tokens.filter((token) => token !== title))}</article>
    </PageContext>
  );
}
