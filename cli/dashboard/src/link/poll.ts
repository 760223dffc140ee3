// SPDX-License-Identifier: Apache-2.0
// Polling hooks, for data that no stream provides.
import { useEffect, useRef, useState } from "preact/hooks";
import { type Answer, call, type Method, type Question, textOf } from "./api";

export interface Asked<T> {
  /** The last one that came. With an error it is old. */
  answer?: T;
  error?: string;
}

const LEAST_MS = 1000;
const FAILED_MS = 5000;

/** Asks at once for a new SUBJECT; again every EVERY_MS, and when NEWS changes, though at most once a second. */
export function useRepeated<T>(subject: string, get: (signal: AbortSignal) => Promise<T>, everyMs: number, news = "") {
  const [state, setState] = useState<Asked<T> & { subject: string }>({ subject });
  const hurry = useRef(() => {});
  const interval = useRef(everyMs);
  interval.current = everyMs;
  useEffect(() => {
    const over = new AbortController();
    let due = 0;
    let busy = false;
    async function look() {
      if (busy || Date.now() < due || document.hidden) return;
      busy = true;
      due = Date.now() + interval.current;
      const asked = await get(over.signal).then(
        (answer) => ({ answer, error: undefined }),
        (error) => ({ error: textOf(error) }),
      );
      busy = false;
      if (asked.error) due = Math.min(due, Date.now() + FAILED_MS);
      if (!over.signal.aborted) setState((old) => ({ ...(old.subject === subject && old), ...asked, subject }));
    }
    const timer = setInterval(look, LEAST_MS);
    void look();
    queueMicrotask(() => {
      hurry.current = () => {
        due = 0;
      };
    });
    return () => {
      clearInterval(timer);
      over.abort();
    };
  }, [subject]);
  useEffect(() => hurry.current(), [news]);
  return (state.subject === subject ? state : {}) as Asked<T>;
}

export function useAnswer<K extends Method>(method: K, question: Question<K>, everyMs: number, news = "") {
  const get = (signal: AbortSignal) => call(method, question, signal);
  return useRepeated<Answer<K>>(method + JSON.stringify(question), get, everyMs, news);
}
