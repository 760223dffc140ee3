// SPDX-License-Identifier: Apache-2.0
// The log viewer. It follows new output, or searches a period that includes replaced containers.
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { textOf } from "../link/api";
import { downloadLogs } from "../link/download";
import type { LogBatch, LogLine, LogsRequest } from "../link/messages";
import { follow, read } from "../link/stream";
import { clock, count, matcher, moment, number, sentence } from "../model/format";
import { type LogPeriod, logSearch } from "../model/history";
import { LINES_MAX, type Line, labelOf, withLines } from "../model/lines";
import { useQuery } from "../model/location";
import type { Status } from "../model/status";
import { tell } from "./action";
import { Choice, Failure, Search, State } from "./basics";

interface Props {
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
const PERIODS: [string, string][] = [
  ["", "Live"],
  ["1", "Last hour"],
  ["24", "Last 24 hours"],
  ["168", "Last 7 days"],
  ["all", "All retained"],
  ["custom", "Custom period"],
];

type Update = (change: (old: Heard) => Partial<Heard>) => void;

function lineMatcher(search: string) {
  const matches = matcher(search);
  return (line: Line | LogLine) => matches(`${labelOf(line)} ${line.text}`);
}

function followLive(request: Partial<LogsRequest>, update: Update) {
  return follow("logs", request, {
    opened: () => update(() => ({ lines: [], state: { tone: "good", word: "following" }, trouble: "" })),
    data: ({ lines, notes }) =>
      update((old) => ({ lines: withLines(old.lines, lines), trouble: notes.join("; ") || old.trouble })),
    lost: (trouble, since) =>
      update(() => ({ state: { tone: "warn", word: `disconnected since ${clock(since)}` }, trouble })),
    ended: () => update(() => ({ state: { tone: "idle", word: "ended" } })),
  });
}

/** Filters lines as they arrive, so that the search covers the whole period, however long. */
function searchPast(request: Partial<LogsRequest>, search: string, update: Update) {
  const stop = new AbortController();
  const notes: string[] = [];
  let found = 0;
  function receive(batch: LogBatch) {
    const lines = batch.lines.filter(lineMatcher(search));
    found += lines.length;
    notes.push(...batch.notes);
    update((old) => ({ lines: withLines(old.lines, lines) }));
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
  const timer = setTimeout(run, TYPING_MS);
  return () => {
    clearTimeout(timer);
    stop.abort();
  };
}

const selection = ({ app, of }: Props) => ({ app, services: of ? [of] : [] });

function useLines(props: Props, when: LogPeriod, search: string) {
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
    const tail = Math.ceil(500 / Math.max(props.containers, 1));
    const stop = when.period
      ? searchPast({ ...selection(props), ...logSearch(when, Date.now()) }, search, update)
      : followLive({ ...selection(props), follow: true, tail }, update);
    return () => {
      stop();
      clearTimeout(timer);
    };
  }, [props.app, props.of, when.period && JSON.stringify([when, search])]);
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

function Download({ logs, when, search }: { logs: Props; when: LogPeriod; search: string }) {
  const [busy, setBusy] = useState(false);
  async function start() {
    const request = { ...selection(logs), ...logSearch(when, Date.now()) };
    const name = [logs.app, logs.of, request.revision && `rev${request.revision}`].filter(Boolean).join("-");
    setBusy(true);
    await downloadLogs(`${name}.log`, request, lineMatcher(search)).then(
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

function Row({ line, named }: { line: Line; named: boolean }) {
  return useMemo(
    () => (
      <div class={line.stderr ? "line stderr" : "line"}>
        <time>{moment(line.unixMs)}</time>
        {named && <b>{labelOf(line)}</b>}
        <span>{line.text}</span>
      </div>
    ),
    [line, named],
  );
}

export function Logs(props: Props) {
  const [search] = useQuery("q");
  const [period] = useQuery("period");
  const when = { period, since: useQuery("since")[0], until: useQuery("until")[0], revision: useQuery("revision")[0] };
  const { lines, state, trouble } = useLines(props, when, search);
  // While people read further up, the lines stand still.
  const [held, setHeld] = useState<Line[]>();
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => setHeld(undefined), [props.of, search, JSON.stringify(when)]);
  useLayoutEffect(() => {
    if (!held) box.current?.scrollTo(0, box.current.scrollHeight);
  });
  const onScroll = ({ scrollHeight, scrollTop, clientHeight }: HTMLElement) =>
    setHeld(scrollHeight - scrollTop - clientHeight < 24 ? undefined : (held ?? lines));
  const shown = period ? lines : (held ?? lines).filter(lineMatcher(search));
  const named = props.containers > 1 || shown.some((line) => line.replaced);
  return (
    <>
      <div class="tools">
        <Search what="logs" />
        {props.children}
        <Choice name="period" label="Period" options={PERIODS} />
        {period === "custom" && <Filter name="since" label="From" type="datetime-local" />}
        {period === "custom" && <Filter name="until" label="To" type="datetime-local" />}
        {period && <Filter name="revision" label="Revision" type="number" />}
        <span class="total">
          {lines.length === LINES_MAX && <span class="muted">the last {number(LINES_MAX)} lines</span>}
          {held && !period ? (
            <button type="button" class="button" onClick={() => setHeld(undefined)}>
              Paused. Resume
            </button>
          ) : (
            <State of={state} />
          )}
          <Download logs={props} when={when} search={search} />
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
          <Row key={line.key} line={line} named={named} />
        ))}
        {!shown.length && state.tone !== "busy" && (
          <div class="line nothing">{lines.length || period ? "No matching lines." : "No logs yet."}</div>
        )}
      </div>
    </>
  );
}
