// SPDX-License-Identifier: Apache-2.0
// The difference between two revisions. The scheduler redacts it.
import type { AppChange, AppDiff } from "../link/messages";
import { useAnswer } from "../link/poll";
import { printable } from "../model/lines";
import { Failure } from "./basics";

function Change({ change: { path, kind, before, after, redacted } }: { change: AppChange }) {
  return (
    <li>
      <b>{printable(path)}</b>
      {redacted && <span class="muted">{`${kind} (value redacted)`}</span>}
      {!redacted && kind !== "added" && <del>{`− ${printable(before)}`}</del>}
      {!redacted && kind !== "removed" && <ins>{`+ ${printable(after)}`}</ins>}
    </li>
  );
}

export function Changes({ diff: { from, to, changes, truncated } }: { diff: AppDiff }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls it
    <ul class="diff mono" aria-label={`Changes from revision ${from} to ${to}`} tabIndex={0}>
      {changes.map((change) => (
        <Change key={change.path} change={change} />
      ))}
      {truncated ? (
        <li class="muted">More changes are not shown.</li>
      ) : (
        !changes.length && <li class="muted">No differences.</li>
      )}
    </ul>
  );
}

export function Diff({ app, from, to }: { app: string; from: number; to: number }) {
  const { answer, error } = useAnswer("app-diff", { app, from, to }, Number.POSITIVE_INFINITY);
  if (answer) return <Changes diff={answer} />;
  return error ? <Failure error={error} /> : <p class="muted">Loading the changes…</p>;
}
