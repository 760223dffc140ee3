// SPDX-License-Identifier: Apache-2.0
// Converts container output to sanitized log lines.
import type { LogLine } from "../link/messages";

export interface Line {
  key: number;
  task: string;
  name: string;
  revision: number;
  replaced: boolean;
  unixMs: number;
  stderr: boolean;
  text: string;
  /** In a search: it is only near a match. */
  context: boolean;
  /** In a search: lines of its container were omitted before it. */
  afterGap: boolean;
  /** Its end is still to come. */
  open: boolean;
}

export const LINES_MAX = 2000;
const LINE_MAX = 4000;

// biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal's colours and moves, and what turns text around
const UNPRINTABLE = /\x1b\[[0-?]*[ -/]*[@-~]|[\x00-\x08\x0a-\x1f\x7f\u202a-\u202e\u2066-\u2069]/g;
export const printable = (text: string) => text.replace(UNPRINTABLE, "");
const bounded = (text: string) => (text.length > LINE_MAX ? `${text.slice(0, LINE_MAX)}…` : text);

export const labelOf = (line: Line | LogLine) => (line.replaced ? `${line.name} (rev ${line.revision})` : line.name);

export function withLines(old: Line[], more: LogLine[]): Line[] {
  const lines = [...old];
  for (const { task, name, revision, replaced, stream, text, time_unix_ns, context, after_gap } of more) {
    const last = lines.at(-1);
    const stderr = stream === 2;
    const open = !text.endsWith("\n");
    if (last?.open && last.task === task && last.stderr === stderr) {
      lines[lines.length - 1] = { ...last, open, text: bounded(last.text + printable(text)) };
    } else {
      const key = (last?.key ?? 0) + 1;
      lines.push({
        key,
        task,
        name,
        revision,
        replaced,
        stderr,
        open,
        context,
        afterGap: after_gap,
        unixMs: time_unix_ns / 1e6,
        text: bounded(printable(text)),
      });
    }
  }
  return lines.slice(-LINES_MAX);
}
