// SPDX-License-Identifier: Apache-2.0
// The log viewer. It follows new output, or searches a period that includes replaced containers.
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { textOf } from "../link/api";
import { downloadLogs } from "../link/download";
import type { LogBatch, LogsRequest } from "../link/messages";
import { follow, read } from "../link/stream";
import { clock, count, moment, number, sentence } from "../model/format";
import { type LogPeriod, logFilter, logSearch } from "../model/history";
import { LINES_MAX, type Line, labelOf, withLines } from "../model/lines";
import { useQuery } from "../model/location";
import type { Status } from "../model/status";
import { tell } from "./action";
import { Choice, Failure, Search, State } from "./basics";

interface Props {
  /** "": all apps. */
  app: string;
  /** A service or a container; "": all of the app. */
  of: string;
  /** How many that is: the lines of the past are shared among them. */
  containers: number;
  children?: ComponentChildren;
}

interface Heard {
  lines: Line[];
  state: Status;
  trouble?: string;
}

const DRAW_MS = 80; // a flood is drawn this often
const TYPING_MS = 250;
const LIVE_SEARCH_MS = 3_600_000;
const NO_RECENT_MATCH = "No matching lines in the last hour. Select a period to search older logs.";
const PERIODS: [string, string][] = [
  ["", "Live"],
  ["1", "Last hour"],
  ["24", "Last 24 hours"],
  ["168", "Last 7 days"],
  ["all", "All retained"],
  ["custom", "Custom period"],
];

const CONTEXTS: [string, string][] = [
  ["0", "Only matching lines"],
  ["", "10 lines of context"],
  ["30", "30 lines of context"],
  ["100", "100 lines of context"],
];

type Request = Partial<LogsRequest>;
type Update = (change: (old: Heard) => Partial<Heard>) => void;

function followLive(request: Request, update: Update) {
  return follow("logs", request, {
    opened: () => update(() => ({ lines: [], state: { tone: "good", word: "following" }, trouble: "" })),
    data: ({ lines, notes }) =>
      update((old) => ({ lines: withLines(old.lines, lines), trouble: notes.join("; ") || old.trouble })),
    lost: (trouble, since) =>
      update(() => ({ state: { tone: "warn", word: `disconnected since ${clock(since)}` }, trouble })),
    ended: () => update(() => ({ state: { tone: "idle", word: "ended" } })),
  });
}

function searchPast(request: Request, update: Update) {
  const stop = new AbortController();
  const notes: string[] = [];
  let found = 0;
  function receive(batch: LogBatch) {
    found += batch.lines.filter(({ context }) => !context).length;
    notes.push(...batch.notes);
    update((old) => ({ lines: withLines(old.lines, batch.lines) }));
  }
  async function run() {
    try {
      await read("logs", request, stop.signal, receive);
    } catch (error) {
      notes.push(textOf(error));
    }
    const state: Status = { tone: notes.length ? "warn" : "idle", word: `${count(found, "line")} found` };
    if (!stop.signal.aborted) update(() => ({ state, trouble: notes.join("; ") }));
  }
  void run();
  return () => stop.abort();
}

const selection = ({ app, of }: Props): Request => (app ? { app, services: of ? [of] : [] } : { all_apps: true });

function useLines(props: Props, when: LogPeriod, filter: Request) {
  const start: Heard = { lines: [], state: { tone: "busy", word: when.period ? "searching" : "connecting" } };
  const [shown, setShown] = useState(start);
  useEffect(() => {
    let heard = start;
    let timer = 0;
    const update: Update = (change) => {
      heard = { ...heard, ...change(heard) };
      timer ||= setTimeout(() => {
        timer = 0;
        setShown(heard);
      }, DRAW_MS);
    };
    setShown(start);
    // The nodes apply `tail` before the search, so a live search is limited by time instead.
    const recent = filter.grep
      ? { tail: -1, since_unix_ns: (Date.now() - LIVE_SEARCH_MS) * 1e6 }
      : { tail: Math.ceil(500 / Math.max(props.containers, 1)) };
    const request = { ...selection(props), ...filter };
    let stop = () => {};
    function open() {
      if (when.period) stop = searchPast({ ...request, ...logSearch(when, Date.now()) }, update);
      else stop = followLive({ ...request, ...recent, follow: true }, update);
    }
    const typing = setTimeout(open, when.period || filter.grep ? TYPING_MS : 0);
    return () => {
      stop();
      clearTimeout(typing);
      clearTimeout(timer);
    };
  }, [props.app, props.of, JSON.stringify([when.period && when, filter])]);
  return shown;
}

function Filter({ name, label, type }: { name: string; label: string; type: "number" | "datetime-local" }) {
  const [value, setValue] = useQuery(name);
  const shared = {
    id: name,
    value,
    step: 1,
    onInput: (event: Event) => setValue((event.target as HTMLInputElement).value),
  };
  return (
    <label class="filter" for={name}>
      <span class="muted">{label}</span>
      {type === "number" ? (
        <input type="number" min={1} placeholder="all" {...shared} />
      ) : (
        <input type="datetime-local" {...shared} />
      )}
    </label>
  );
}

function Download({ logs, when, filter }: { logs: Props; when: LogPeriod; filter: Request }) {
  const [busy, setBusy] = useState(false);
  async function start() {
    const request = { ...selection(logs), ...filter, ...logSearch(when, Date.now()) };
    const name = [logs.app || "all-apps", logs.of, request.revision && `rev${request.revision}`]
      .filter(Boolean)
      .join("-");
    setBusy(true);
    await downloadLogs(`${name}.log`, request).then(
      ({ text, incomplete }) => tell(text, incomplete),
      (error) => tell(sentence(textOf(error)), true),
    );
    setBusy(false);
  }
  return (
    <button type="button" class="button" disabled={busy} onClick={start}>
      Download
    </button>
  );
}

function Row({ line, named, searched }: { line: Line; named: boolean; searched: boolean }) {
  const classes = ["line", line.stderr && "stderr", searched && !line.context && "match", line.afterGap && "gap"];
  return useMemo(
    () => (
      <div class={classes.filter(Boolean).join(" ")}>
        <time>{moment(line.unixMs)}</time>
        {named && <b>{labelOf(line)}</b>}
        <span>{line.text}</span>
      </div>
    ),
    [line, named, searched],
  );
}

export function Logs(props: Props) {
  const [search] = useQuery("q");
  const [period] = useQuery("period");
  const when = { period, since: useQuery("since")[0], until: useQuery("until")[0], revision: useQuery("revision")[0] };
  const filter = logFilter(search, useQuery("context")[0]);
  const { lines, state, trouble } = useLines(props, when, filter);
  // While people read further up, the lines stand still.
  const [held, setHeld] = useState<Line[]>();
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => setHeld(undefined), [props.app, props.of, JSON.stringify([when, filter])]);
  useLayoutEffect(() => {
    if (!held) box.current?.scrollTo(0, box.current.scrollHeight);
  });
  const onScroll = ({ scrollHeight, scrollTop, clientHeight }: HTMLElement) =>
    setHeld(scrollHeight - scrollTop - clientHeight < 24 ? undefined : (held ?? lines));
  const shown = period ? lines : (held ?? lines);
  const named = props.containers > 1 || shown.some((line) => line.replaced);
  return (
    <>
      <div class="tools">
        <Search what="logs" />
        {props.children}
        <Choice name="period" label="Period" options={PERIODS} />
        {search && <Choice name="context" label="Context" options={CONTEXTS} />}
        {period === "custom" && <Filter name="since" label="From" type="datetime-local" />}
        {period === "custom" && <Filter name="until" label="To" type="datetime-local" />}
        {period && props.app && <Filter name="revision" label="Revision" type="number" />}
        <span class="total">
          {lines.length === LINES_MAX && <span class="muted">the last {number(LINES_MAX)} lines</span>}
          {held && !period ? (
            <button type="button" class="button" onClick={() => setHeld(undefined)}>
              Paused. Resume
            </button>
          ) : (
            <State of={state} />
          )}
          <Download logs={props} when={when} filter={filter} />
        </span>
      </div>
      <Failure error={trouble} />
      <div
        ref={box}
        class="screen logs"
        role="log"
        aria-label="Logs"
        aria-live="off"
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls it
        tabIndex={0}
        onScroll={(event) => onScroll(event.currentTarget)}
      >
        {shown.map((line) => (
          <Row key={line.key} line={line} named={named} searched={!!search} />
        ))}
        {!shown.length && state.tone !== "busy" && (
          <div class="line nothing">{period ? "No matching lines." : search ? NO_RECENT_MATCH : "No logs yet."}</div>
        )}
      </div>
    </>
  );
}
