// Bundles the console and the manual: node build.mjs OUT_DIR [DOCS_DIR] writes index.html, assets/* and THIRD-PARTY.txt.
import { build } from "esbuild";
import fs from "node:fs";
import path from "node:path";

import { manual } from "./manual.mjs";

const root = import.meta.dirname;

function commonOptions(outDir) {
  return {
    absWorkingDir: root,
    outdir: path.join(outDir, "assets"),
    entryNames: "[name]-[hash]",
    assetNames: "[name]-[hash]",
    chunkNames: "[name]-[hash]",
    bundle: true,
    format: "esm",
    target: ["es2022", "chrome111", "firefox115", "safari16.4"],
    minify: true,
    legalComments: "none",
    define: { "process.env.NODE_ENV": '"production"' },
    metafile: true,
    logLevel: "warning",
  };
}

const url = (name) => `/assets/${path.basename(name)}`;

/** `import url from "./x.worker.ts?url"` bundles that file alone, and gives its address for `new Worker`. */
function workers(outDir, outputs) {
  const setup = (bundler) =>
    bundler.onLoad({ filter: /\.worker\.ts$/ }, async (file) => {
      const { metafile } = await build({ ...commonOptions(outDir), entryPoints: [file.path] });
      Object.assign(outputs, metafile.outputs);
      return { contents: url(Object.keys(metafile.outputs)[0]), loader: "text" };
    });
  return { name: "workers", setup };
}

/** Returns esbuild's description of each file that it wrote. */
async function bundle(outDir, docsDir) {
  const workerOutputs = {};
  const { metafile } = await build({
    ...commonOptions(outDir),
    entryPoints: ["src/main.tsx", "src/favicon.svg"],
    loader: { ".svg": "copy", ".md": "text" },
    splitting: true,
    plugins: [workers(outDir, workerOutputs), manual(docsDir)],
  });
  return { ...metafile.outputs, ...workerOutputs };
}

/** The output and everything that it imports statically. */
function staticImports(outputs, name, found = new Set()) {
  found.add(name);
  for (const { path: imported, kind } of outputs[name].imports) {
    if (kind === "import-statement" && !found.has(imported)) staticImports(outputs, imported, found);
  }
  return found;
}

function indexPage(outputs, main) {
  const icon = Object.keys(outputs).find((name) => path.basename(name).startsWith("favicon-"));
  const preloads = [...staticImports(outputs, main)].filter((name) => name !== main);
  const tags = [
    `<link rel="icon" type="image/svg+xml" href="${url(icon)}" />`,
    `<link rel="stylesheet" href="${url(outputs[main].cssBundle)}" />`,
    `<script type="module" src="${url(main)}"></script>`,
    ...preloads.map((name) => `<link rel="modulepreload" href="${url(name)}" />`),
  ];
  return fs.readFileSync(path.join(root, "src/index.html"), "utf8").replace("<!-- assets -->", tags.join("\n    "));
}

function licenceOf(directory) {
  const { name, version, license } = JSON.parse(fs.readFileSync(path.join(directory, "package.json"), "utf8"));
  const files = fs.readdirSync(directory).filter((file) => /^(un)?licen[cs]e|^notice/i.test(file));
  if (!license && files.length === 0) throw new Error(`${name} has no licence`);
  const texts = files.sort().map((file) => fs.readFileSync(path.join(directory, file), "utf8").trim());
  return [`${name} ${version}\n${license}`, ...texts].join("\n\n");
}

function thirdPartyNotices(outputs) {
  const directories = new Set();
  for (const { inputs } of Object.values(outputs)) {
    for (const [input, { bytesInOutput }] of Object.entries(inputs)) {
      const match = /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(input);
      if (match && bytesInOutput > 0) directories.add(path.resolve(root, match[0]));
    }
  }
  const sections = ["The Firn console includes these packages.", ...[...directories].sort().map(licenceOf)];
  return sections.join(`\n\n${"=".repeat(80)}\n`) + "\n";
}

if (![3, 4].includes(process.argv.length)) {
  console.error("usage: node build.mjs OUT_DIR [DOCS_DIR]");
  process.exit(2);
}
const outDir = path.resolve(process.argv[2]);
fs.rmSync(path.join(outDir, "assets"), { recursive: true, force: true });
const outputs = await bundle(outDir, path.resolve(process.argv[3] ?? path.join(root, "../../docs")));
const main = Object.keys(outputs).find((name) => outputs[name].entryPoint === "src/main.tsx");
// The entry's stylesheet also holds the rules of the lazy chunks, so theirs are never loaded.
for (const name of Object.keys(outputs)) {
  if (name.endsWith(".css") && name !== outputs[main].cssBundle) fs.rmSync(path.resolve(root, name));
}
fs.writeFileSync(path.join(outDir, "index.html"), indexPage(outputs, main));
fs.writeFileSync(path.join(outDir, "THIRD-PARTY.txt"), thirdPartyNotices(outputs));
