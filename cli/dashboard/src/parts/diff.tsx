// SPDX-License-Identifier: Apache-2.0
// The difference between two revisions. The scheduler redacts it.
import type { AppChange } from "../link/messages";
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

/** With SERVICE, the changes of other services are omitted. */
export function Diff({ app, from, to, service }: { app: string; from: number; to: number; service?: string }) {
  const { answer, error } = useAnswer("app-diff", { app, from, to }, Number.POSITIVE_INFINITY);
  const changes = answer?.changes.filter(
    ({ path }) => !service || !path.startsWith("services.") || path.startsWith(`services.${service}.`),
  );
  if (!changes) return error ? <Failure error={error} /> : <p class="muted">Loading the changes…</p>;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls it
    <ul class="diff mono" aria-label={`Changes from revision ${from} to ${to}`} tabIndex={0}>
      {changes.map((change) => (
        <Change key={change.path} change={change} />
      ))}
      {answer?.truncated ? (
        <li class="muted">More changes are not shown.</li>
      ) : (
        !changes.length && <li class="muted">No differences.</li>
      )}
    </ul>
  );
}
