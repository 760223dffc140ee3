// SPDX-License-Identifier: Apache-2.0
// Selects a Compose project's files. A directory may hold private files, so only referenced ones are read and sent.

export interface Given {
  path: string;
  size: number;
  text(): Promise<string>;
}
export type Files = Record<string, string>;

const BYTES_MAX = 900_000; // a request has 1 MiB
const USUAL = /^(docker-)?compose(\.override)?\.ya?ml$/;
const isYaml = (path: string) => /\.ya?ml$/.test(path);
const baseOf = (path: string) => path.slice(path.lastIndexOf("/") + 1);

/** The words of the project's YAML files that may be paths, from the top folder and from that of their file. */
function pathsIn(files: Files) {
  const texts = Object.entries(files).filter(([path]) => isYaml(path));
  const from = (file: string, word: string) => new URL(word, `file:///${file}`).pathname.slice(1);
  return texts.flatMap(([file, text]) =>
    (text.replace(/(^|\s)#.*/g, "").match(/[\w.][\w./@+-]*/g) ?? []).flatMap((word) => [
      from("", word),
      from(file, word),
    ]),
  );
}

async function add(files: Files, path: string, given: Given) {
  if (JSON.stringify(files).length + given.size > BYTES_MAX) throw new Error(`${path} is too large (900 kB in total)`);
  const text = await given.text();
  if (/[\0\ufffd]/.test(text)) throw new Error(`${path} is not a text file`);
  files[path] = text;
}

export async function ofFolder(all: Given[]): Promise<Files> {
  const files: Files = {};
  let next = all.filter(({ path }) => USUAL.test(path));
  if (!next.length) throw new Error("this directory has no compose.yaml");
  while (next.length) {
    for (const given of next) await add(files, given.path, given);
    const named = new Set([".env", ...pathsIn(files)]);
    next = all.filter(({ path }) => named.has(path) && !Object.hasOwn(files, path));
  }
  return files;
}

/** Files by themselves have lost their folders: each goes where the project names one that is called so. */
export async function withFiles(old: Files, chosen: Given[]): Promise<Files> {
  const files: Files = chosen.some(({ path }) => USUAL.test(path) && !path.includes("override")) ? {} : { ...old };
  const rank = ({ path }: Given) => (USUAL.test(path) ? 0 : isYaml(path) ? 1 : 2);
  for (const given of [...chosen].sort((a, b) => rank(a) - rank(b))) {
    const named = rank(given) ? pathsIn(files).find((path) => baseOf(path) === given.path) : undefined;
    await add(files, named ?? given.path, given);
  }
  return files;
}

/** None: the server finds them by their usual names. */
export function composeFiles(files: Files) {
  const paths = Object.keys(files);
  return paths.some((path) => USUAL.test(path)) ? [] : paths.filter(isYaml).slice(0, 1);
}
