// SPDX-License-Identifier: Apache-2.0
// types.mjs PROTO...: prints the messages as the HTTP API has them in JSON, as TypeScript. Only the type check needs them.
import fs from "node:fs";

const text = process.argv.slice(2).map((file) => fs.readFileSync(file, "utf8").replace(/\/\/.*/g, ""));
const ENUM = /\benum (\w+) \{([^}]*)\}/g;
const unionOf = (body) => [...body.matchAll(/(\w+) = \d+/g)].map(([, name]) => `"${name.toLowerCase()}"`).join(" | ");

// Those inside a message are written out at their fields: two may have one name.
const enums = [...text.join("\n").matchAll(new RegExp(`^${ENUM.source}`, "gm"))];
const enumNames = new Set(enums.map(([, name]) => name));
for (const [, name, body] of enums) console.log(`export type ${name} = ${unionOf(body)};`);

function fieldOf([, repeated, type, name], inner) {
  if (type === "map<string, string>") return `  ${name}: Record<string, string>;`;
  const scalar =
    type === "bool" ? "boolean" : /^(string|bytes)$|\./.test(type) ? "string" : /^[a-z]/.test(type) && "number";
  const dotted = scalar === "number" && name === "address";
  const own = dotted ? "string" : scalar || inner.get(type);
  const absent = !own && !enumNames.has(type) && !repeated;
  return `  ${name}${absent ? "?" : ""}: ${repeated ? `(${own ?? type})[]` : (own ?? type)};`;
}

for (const [, name, body] of text.join("\n").matchAll(/^message (\w+) \{(\}|.*\}$|[\s\S]*?^\})/gm)) {
  const inner = new Map([...body.matchAll(ENUM)].map(([, own, values]) => [own, unionOf(values)]));
  const fields = [...body.replace(ENUM, "").matchAll(/(repeated )?([\w.]+|map<.*>) (\w+) = \d+/g)];
  console.log(`export interface ${name} {\n${fields.map((field) => fieldOf(field, inner)).join("\n")}\n}`);
}
