// SPDX-License-Identifier: Apache-2.0
// The live log viewer.
import type { ComponentChildren } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { follow } from "../link/stream";
import { clock, matcher, number } from "../model/format";
import { LINES_MAX, type Line, withLines } from "../model/lines";
import { useQuery } from "../model/location";
import type { Status } from "../model/status";
import { Failure, Search, State } from "./basics";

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

function useLines({ app, of, containers }: Props) {
  const start: Heard = { lines: [], state: { tone: "busy", word: "connecting" } };
  const [shown, setShown] = useState(start);
  useEffect(() => {
    let heard = start;
    let timer = 0;
    function hear(news: Partial<Heard>) {
      heard = { ...heard, ...news };
      timer ||= setTimeout(() => {
        timer = 0;
        setShown(heard);
      }, DRAW_MS);
    }
    setShown(start);
    const tail = Math.ceil(500 / Math.max(containers, 1));
    const stop = follow(
      "logs",
      { app, services: of ? [of] : [], follow: true, tail },
      {
        opened: () => hear({ lines: [], state: { tone: "good", word: "following" }, trouble: "" }),
        data: ({ lines, notes }) =>
          hear({ lines: withLines(heard.lines, lines), trouble: notes.join("; ") || heard.trouble }),
        lost: (trouble, since) =>
          hear({ state: { tone: "warn", word: `disconnected since ${clock(since)}` }, trouble }),
        ended: () => hear({ state: { tone: "idle", word: "ended" } }),
      },
    );
    return () => {
      stop();
      clearTimeout(timer);
    };
  }, [app, of]);
  return shown;
}

function Row({ line, named }: { line: Line; named: boolean }) {
  return useMemo(
    () => (
      <div class={line.stderr ? "line stderr" : "line"}>
        <time>{clock(line.unixMs)}</time>
        {named && <b>{line.name}</b>}
        <span>{line.text}</span>
      </div>
    ),
    [line, named],
  );
}

export function Logs(props: Props) {
  const { lines, state, trouble } = useLines(props);
  const [search] = useQuery("q");
  // While people read further up, the lines stand still.
  const [held, setHeld] = useState<Line[]>();
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => setHeld(undefined), [props.of, search]);
  useLayoutEffect(() => {
    if (!held) box.current?.scrollTo(0, box.current.scrollHeight);
  });
  const onScroll = ({ scrollHeight, scrollTop, clientHeight }: HTMLElement) =>
    setHeld(scrollHeight - scrollTop - clientHeight < 24 ? undefined : (held ?? lines));
  const matches = matcher(search);
  const shown = (held ?? lines).filter((line) => matches(`${line.name} ${line.text}`));
  return (
    <>
      <div class="tools">
        <Search what="logs" />
        {props.children}
        <span class="total">
          {lines.length === LINES_MAX && <span class="muted">the last {number(LINES_MAX)} lines</span>}
          {held ? (
            <button type="button" class="button" onClick={() => setHeld(undefined)}>
              Paused. Resume
            </button>
          ) : (
            <State of={state} />
          )}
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
          <Row key={line.key} line={line} named={line.name !== props.of && props.containers > 1} />
        ))}
        {!shown.length && <div class="line nothing">{lines.length ? "No matching lines." : "No logs yet."}</div>}
      </div>
    </>
  );
}
