// An esbuild plugin that provides the module "manual:contents": the pages and images of docs/,
// without those for contributors in docs/internals/.
import { lexer } from "marked";
import fs from "node:fs";
import path from "node:path";

function filesBelow(directory, prefix = "") {
  return fs
    .readdirSync(path.join(directory, prefix), { withFileTypes: true })
    .filter(({ name }) => !name.startsWith("."))
    .flatMap((entry) => (entry.isDirectory() ? filesBelow(directory, `${prefix}${entry.name}/`) : prefix + entry.name))
    .sort();
}

/** Each page is a chunk of its own, which loads when the page is opened. */
function pageEntry(directory, name) {
  const headings = lexer(fs.readFileSync(path.join(directory, name), "utf8"))
    .filter((token) => token.type === "heading")
    .map((token) => token.text.replaceAll("`", ""));
  const facts = JSON.stringify({ title: headings[0] ?? name, headings: headings.slice(1) });
  return `[${JSON.stringify(name)}, { ...${facts}, load: () => import(${JSON.stringify(`./${name}`)}) }]`;
}

function contentsModule(directory) {
  const files = filesBelow(directory).filter((name) => !name.startsWith("internals/"));
  const pages = files.filter((name) => name.endsWith(".md"));
  const images = files.filter((name) => /\.(png|svg)$/.test(name));
  const imageEntry = (name, index) => `[${JSON.stringify(name)}, new URL(image${index}, import.meta.url).pathname]`;
  return [
    ...images.map((name, index) => `import image${index} from ${JSON.stringify(`./${name}?image`)};`),
    `export const imageUrls = new Map([${images.map(imageEntry).join()}]);`,
    `export const pages = new Map([${pages.map((name) => pageEntry(directory, name)).join()}]);`,
  ].join("\n");
}

export function manual(directory) {
  const setup = (bundler) => {
    bundler.onResolve({ filter: /^manual:contents$/ }, () => ({ path: "contents", namespace: "manual" }));
    bundler.onLoad({ filter: /^contents$/, namespace: "manual" }, () => ({
      contents: contentsModule(directory),
      resolveDir: directory,
    }));
    bundler.onLoad({ filter: /\.(png|svg)$/ }, (file) =>
      file.suffix === "?image" ? { contents: fs.readFileSync(file.path), loader: "file" } : undefined,
    );
  };
  return { name: "manual", setup };
}
