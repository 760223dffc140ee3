// SPDX-License-Identifier: Apache-2.0
// A source's deployments with their logs, including the one in progress.
import { useLayoutEffect, useRef } from "preact/hooks";
import { call } from "../link/api";
import type { SourceRun } from "../link/messages";
import { useAnswer, useRepeated } from "../link/poll";
import { cluster } from "../model/cluster";
import { moment } from "../model/format";
import { commitText, outcomeOf } from "../model/history";
import { ofSource } from "../model/status";
import { ActionButton } from "./action";
import { Failure, State } from "./basics";
import { rollbackTo } from "./rollback";

/** Scrolls to new output, unless the user has scrolled up. */
function Output({ text }: { text: string }) {
  const box = useRef<HTMLPreElement>(null);
  const atEnd = useRef(true);
  useLayoutEffect(() => {
    if (atEnd.current) box.current?.scrollTo(0, box.current.scrollHeight);
  }, [text]);
  function onScroll({ scrollHeight, scrollTop, clientHeight }: HTMLElement) {
    atEnd.current = scrollHeight - scrollTop - clientHeight < 24;
  }
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls it
    <pre ref={box} class="output" tabIndex={0} onScroll={(event) => onScroll(event.currentTarget)}>
      {text}
    </pre>
  );
}

function Run({ app, run, outcome, current }: { app: string; run: SourceRun; outcome: string; current: number }) {
  const serving = cluster.get()?.apps.find(({ name }) => name === app)?.commit?.id;
  const { commit, revision, time_unix_ms, error, log, promoted_from } = run;
  const isRunning = outcome === "running";
  const isServing = !isRunning && run.result !== "rejected" && commit?.id === serving;
  const isEarlier = outcome === "deployed" && revision < current && !isServing;
  const facts = [
    isServing && "serving",
    !isRunning && moment(time_unix_ms),
    revision && `revision ${revision}`,
    promoted_from && `promoted from ${promoted_from}`,
    error,
  ];
  return (
    <article>
      <div class="row">
        <div>
          <h3>
            {commit?.subject ? commitText(commit) : commit?.id.slice(0, 12)} <State of={ofSource(outcome)} />
          </h3>
          <p class="muted">{facts.filter(Boolean).join("  ·  ")}</p>
        </div>
        {isEarlier && <ActionButton action={rollbackTo(app, revision)} />}
      </div>
      {isRunning && <Output text={log || "No output yet."} />}
      {!isRunning && log && (
        <details>
          <summary>Log</summary>
          <Output text={log} />
        </details>
      )}
    </article>
  );
}

/** CURRENT is 0 while the app does not exist, and so has no history. */
function useHistory(app: string, current: number, news: string) {
  const get = async (signal: AbortSignal) => (current ? (await call("app-history", { app }, signal)).revisions : []);
  return useRepeated(`history of ${app}`, get, 60_000, `${news} ${current}`).answer ?? [];
}

/** While the source IS_BUSY, the log is polled every second. Otherwise it is read when NEWS changes. */
export function Runs({ app, news, isBusy }: { app: string; news: string; isBusy: boolean }) {
  const { answer, error } = useAnswer("source-logs", { app }, isBusy ? 900 : 60_000, `${news} ${isBusy}`);
  const runs = answer?.runs;
  const current = cluster.get()?.apps.find(({ name }) => name === app)?.revision ?? 0;
  const history = useHistory(app, current, news);
  return (
    <section aria-labelledby="runs">
      <h2 id="runs">Deployments</h2>
      <Failure error={error} old={runs} />
      {runs?.length === 0 && <p class="muted">No commit has been deployed yet.</p>}
      {!!runs?.length && (
        <div class="card stack">
          {runs.map((run) => (
            <Run key={run.time_unix_ms} app={app} run={run} outcome={outcomeOf(run, history)} current={current} />
          ))}
        </div>
      )}
    </section>
  );
}
