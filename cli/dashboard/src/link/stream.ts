// SPDX-License-Identifier: Apache-2.0
// Server-sent events, read with fetch: EventSource cannot send a token or detect a stalled connection.
import { post, Refused, textOf } from "./api";
import type * as M from "./messages";

interface Streams {
  overview: [M.OverviewRequest, M.Overview];
  events: [M.EventsRequest, M.EventBatch];
  logs: [M.LogsRequest, M.LogBatch];
}
type Name = keyof Streams;

export interface Follower<T> {
  /** What follows begins anew. */
  opened(): void;
  data(message: T): void;
  /** Nothing has been heard since SINCE. It is opened again. */
  lost(why: string, since: number): void;
  ended?(): void;
}

const SILENT_MS = 15_000; // the server says something every 10 s
const AGAIN_MS = [250, 1000, 2000, 4000];
const HIDDEN_MS = 10_000; // a browser has six connections to a host, for all its tabs

/** Until the server ends it; anything else throws. HEARD: at the answer, and at each sign of life. */
export async function read<K extends Name>(
  name: K,
  request: Partial<Streams[K][0]>,
  signal: AbortSignal,
  data: (message: Streams[K][1]) => void,
  heard = () => {},
) {
  const reader = (await post(name, request, signal)).body?.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; reader;) {
    heard();
    const { value } = await reader.read();
    if (value === undefined) break;
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      const at = block.indexOf("data: ");
      if (at < 0) continue;
      if (block.startsWith("event: end")) return;
      const message = JSON.parse(block.slice(at + 6));
      if (block.startsWith("event: error")) throw new Refused(message.error.message, 503);
      data(message);
    }
  }
  throw new Error("cut short");
}

/** Keeps a stream open while the page is looked at. Returns what ends that. */
export function follow<K extends Name>(name: K, request: Partial<Streams[K][0]>, to: Follower<Streams[K][1]>) {
  let attempt: AbortController | undefined;
  let timer = 0;
  let hiding = 0;
  let failures = 0;
  let lastHeard = Date.now();

  function halt() {
    attempt?.abort();
    attempt = undefined;
    clearTimeout(timer);
  }

  function lose(why: string) {
    halt();
    to.lost(why, lastHeard);
    if (!document.hidden) timer = setTimeout(open, AGAIN_MS[Math.min(failures++, AGAIN_MS.length - 1)]);
  }

  function expectSign() {
    clearTimeout(timer);
    timer = setTimeout(() => lose("Orlop is not responding"), SILENT_MS);
  }

  async function open() {
    halt();
    attempt = new AbortController();
    const { signal } = attempt;
    let signs = 0;
    const heard = () => {
      if (signs++ === 0) to.opened();
      else lastHeard = Date.now();
      if (signs > 2) failures = 0;
      expectSign();
    };
    expectSign();
    try {
      await read(name, request, signal, to.data, heard);
      if (!to.ended) throw new Error("ended");
      clearTimeout(timer);
      to.ended();
    } catch (error) {
      if (!signal.aborted) lose(textOf(error));
    }
  }

  function onVisibility() {
    clearTimeout(hiding);
    if (document.hidden) hiding = setTimeout(() => lose("This tab was hidden"), HIDDEN_MS);
    else if (!attempt) void open();
  }

  document.addEventListener("visibilitychange", onVisibility);
  void open();
  onVisibility();
  return () => {
    document.removeEventListener("visibilitychange", onVisibility);
    clearTimeout(hiding);
    halt();
  };
}
