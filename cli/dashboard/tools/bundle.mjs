// SPDX-License-Identifier: Apache-2.0
// Makes ./www of ../src and ./node_modules: one flat folder, each text also as NAME.br and NAME.gz.
import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync, gzipSync } from "node:zlib";
import { manualOf } from "./manual.mjs";

const require = createRequire(path.resolve("package.json"));
const source = fileURLToPath(new URL("../src", import.meta.url));

function replaced(text, what, by, times) {
  const parts = text.split(what);
  if (parts.length !== times + 1) throw new Error(`xterm has ${parts.length - 1} times ${what}, not ${times}`);
  return parts.join(by);
}

// xterm writes <style> elements and attributes, which the page's policy refuses. See src/parts/sheet.ts.
const xtermWithoutInlineStyles = {
  name: "xterm without inline styles",
  setup(build) {
    build.onLoad({ filter: /xterm\.mjs$/ }, (file) => {
      const text = replaced(fs.readFileSync(file.path, "utf8"), 'Element("style")', 'Element("orlop-sheet")', 3);
      return { contents: replaced(text, 't.setAttribute("style",', "t.style.cssText=(", 1) };
    });
  },
};

// What import() names is a bundle by itself, and shares no state with app.js. So the first paint waits for one script.
const loadedLater = {
  name: "loaded later",
  setup(build) {
    build.onResolve({ filter: /^\.\/(plot|shell)$/ }, ({ path }) => ({ path: `${path}.js`, external: true }));
  },
};

function licensesOf(inputs) {
  const packages = new Set(inputs.flatMap((file) => file.match(/node_modules\/((?:@[^/]+\/)?[^/]+)/)?.[1] ?? []));
  const textOf = (name) => fs.readFileSync(`node_modules/${name}/LICENSE`, "utf8").trim();
  return [...packages].sort().map((name) => `== ${name}\n\n${textOf(name)}\n\n`);
}

const built = await require("esbuild").build({
  entryPoints: { app: `${source}/main.tsx`, plot: `${source}/parts/plot.ts`, shell: `${source}/parts/shell.ts` },
  nodePaths: [path.resolve("node_modules")],
  outdir: "www",
  write: false,
  metafile: true,
  bundle: true,
  minify: true,
  format: "esm",
  target: ["es2022", "chrome114", "firefox121", "safari17"],
  jsx: "automatic",
  jsxImportSource: "preact",
  loader: { ".woff2": "file" },
  assetNames: "geist",
  legalComments: "none",
  plugins: [xtermWithoutInlineStyles, loadedLater],
});

const manual = manualOf(path.join(source, "../../../deploy/manual"), require("marked").lexer);
const files = [
  ...built.outputFiles.map((file) => [path.basename(file.path), file.contents]),
  ["manual.json", JSON.stringify(manual)],
  ["licenses.txt", licensesOf(Object.keys(built.metafile.inputs)).join("")],
  // The last one says to the build that all are there.
  ...["icon.svg", "index.html"].map((name) => [name, fs.readFileSync(`${source}/${name}`)]),
];
fs.mkdirSync("www");
for (const [name, bytes] of files) {
  if (!name.endsWith(".woff2")) {
    fs.writeFileSync(`www/${name}.br`, brotliCompressSync(bytes));
    fs.writeFileSync(`www/${name}.gz`, gzipSync(bytes, { level: 9 }));
  }
  fs.writeFileSync(`www/${name}`, bytes);
}
