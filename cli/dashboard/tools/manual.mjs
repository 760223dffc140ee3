// SPDX-License-Identifier: Apache-2.0
// The manual as trees of [tag, ...children], so that the page never parses HTML.
import fs from "node:fs";
import path from "node:path";

function hrefOf(link, page) {
  if (link.includes(":")) return link;
  const [file, anchor] = link.split("#");
  const to = file ? path.join(path.dirname(page), file).replace(/\.md$/, "") : page;
  return `#/manual/${to}${anchor ? `?at=${anchor}` : ""}`;
}

function treeOf(token, page) {
  const all = (tokens) => tokens.map((one) => treeOf(one, page));
  const row = (tag) => (cells) => ["tr", ...cells.map((cell) => [cell.text ? tag : "td", ...all(cell.tokens)])];
  switch (token.type) {
    case "heading":
      return [`h${token.depth}`, ...all(token.tokens)];
    case "paragraph":
      return ["p", ...all(token.tokens)];
    case "list":
      return [token.ordered ? "ol" : "ul", ...token.items.map((item) => ["li", ...all(item.tokens)])];
    case "table":
      return ["table", row("th")(token.header), ...token.rows.map(row("td"))];
    case "code":
      return [{ tag: "pre", tabindex: 0 }, token.text];
    case "codespan":
      return ["code", token.text];
    case "link":
      return [{ tag: "a", href: hrefOf(token.href, page) }, ...all(token.tokens)];
    case "strong":
    case "em":
    case "blockquote":
      return [token.type, ...all(token.tokens)];
    case "text":
    case "escape":
      return token.tokens ? ["span", ...all(token.tokens)] : token.text;
    default:
      return token.raw.startsWith("<!--") ? "" : token.raw;
  }
}

export function manualOf(folder, lexer) {
  // The index lists every page (tests/check/pages), in the order of the navigation.
  const index = fs.readFileSync(path.join(folder, "index.md"), "utf8");
  const files = ["index.md", ...index.match(/[a-z/-]+\.md/g)];
  return files.map((file) => {
    const name = file.replace(/\.md$/, "");
    const tokens = lexer(fs.readFileSync(path.join(folder, file), "utf8")).filter((token) => token.type !== "space");
    const title = tokens.find((token) => token.type === "heading")?.text.replaceAll("`", "") ?? name;
    return { name, title, body: tokens.map((token) => treeOf(token, name)) };
  });
}
