// SPDX-License-Identifier: Apache-2.0
// Reads dropped or selected files and directories.
import { type Files, type Given, ofFolder, withFiles } from "../model/project";

const FILES_MAX = 5000;
const NEVER = [".git", "node_modules"];

const givenOf = (file: File, path = file.name): Given => ({ path, size: file.size, text: () => file.text() });

async function walk(folder: FileSystemDirectoryEntry, above: string, all: Given[]) {
  const reader = folder.createReader();
  for (;;) {
    const entries = await new Promise<FileSystemEntry[]>((got, failed) => reader.readEntries(got, failed));
    if (!entries.length) return all;
    for (const entry of entries.filter(({ name }) => !NEVER.includes(name))) {
      if (all.length === FILES_MAX) throw new Error("this directory has too many files: drop only the required ones");
      const path = above + entry.name;
      if (entry.isDirectory) await walk(entry as FileSystemDirectoryEntry, `${path}/`, all);
      else
        all.push(
          givenOf(await new Promise<File>((got, failed) => (entry as FileSystemFileEntry).file(got, failed)), path),
        );
    }
  }
}

export interface Taken {
  files: Files;
  /** Names the app, unless the file does. */
  folder?: string;
}

export async function ofChosen(old: Files, list: FileList): Promise<Taken> {
  const chosen = [...list];
  const folder = chosen[0]?.webkitRelativePath.split("/")[0];
  if (!folder)
    return {
      files: await withFiles(
        old,
        chosen.map((file) => givenOf(file)),
      ),
    };
  const inside = chosen.map((file) => givenOf(file, file.webkitRelativePath.slice(folder.length + 1)));
  return { files: await ofFolder(inside), folder };
}

export async function ofDropped(old: Files, data: DataTransfer): Promise<Taken> {
  const entries = [...data.items].map((item) => item.webkitGetAsEntry());
  const folder = entries.find((entry) => entry?.isDirectory) as FileSystemDirectoryEntry | undefined;
  if (!folder) return ofChosen(old, data.files);
  if (entries.length > 1) throw new Error("drop either one directory or individual files");
  return { files: await ofFolder(await walk(folder, "", [])), folder: folder.name };
}
