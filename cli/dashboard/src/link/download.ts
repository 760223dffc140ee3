// SPDX-License-Identifier: Apache-2.0
// Saves logs as a text file. A plain link cannot do that, because the request needs the session's token.
import { count } from "../model/format";
import { labelOf } from "../model/lines";
import { Refused } from "./api";
import type { LogLine, LogsRequest } from "./messages";
import { read } from "./stream";

const SIZE_MAX = 64 << 20;
const REVOKE_MS = 60_000;

function format(line: LogLine) {
  return `${new Date(line.time_unix_ns / 1e6).toISOString()} ${labelOf(line)} | ${line.text.replace(/\n$/, "")}\n`;
}

function save(name: string, parts: string[]) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob(parts, { type: "text/plain" }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), REVOKE_MS);
}

/** Returns a message for the user. If logs are missing, both it and the end of the file say so. */
export async function downloadLogs(name: string, request: Partial<LogsRequest>) {
  const parts: string[] = [];
  const notes: string[] = [];
  const stop = new AbortController();
  let size = 0;
  try {
    await read("logs", request, stop.signal, (batch) => {
      notes.push(...batch.notes);
      for (const text of batch.lines.map(format)) {
        size += text.length;
        if (size > SIZE_MAX) throw new Refused("truncated at 64 MiB; select a shorter period or use orlop logs", 413);
        parts.push(text);
      }
    });
  } catch (error) {
    stop.abort();
    if (!parts.length || !(error instanceof Refused)) throw error;
    notes.push(error.message);
  }
  save(name, [...parts, ...notes.map((note) => `orlop: ${note}\n`)]);
  return { text: [`${name}: ${count(parts.length, "line")}`, ...notes].join("; "), incomplete: notes.length > 0 };
}
