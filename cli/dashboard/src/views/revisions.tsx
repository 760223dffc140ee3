// SPDX-License-Identifier: Apache-2.0
// An app's retained revisions: who deployed what and when, and how its requests fared.
import { useState } from "preact/hooks";
import type { RevisionInfo, RevisionStats } from "../link/messages";
import { useAnswer } from "../link/poll";
import { moment } from "../model/format";
import { commitText, errorRateOf, failures } from "../model/history";
import { href } from "../model/location";
import { ActionButton } from "../parts/action";
import { Failure, State } from "../parts/basics";
import { Diff } from "../parts/diff";
import { rollbackTo } from "../parts/rollback";
import { missingNodes } from "../parts/traffic";

const IMAGES_MAX = 4;

interface Props {
  app: string;
  info: RevisionInfo;
  previous?: RevisionInfo;
  current: number;
  stats: RevisionStats[];
}

/** Those that changed come first. */
function imagesOf(info: RevisionInfo, previous?: RevisionInfo) {
  const old = new Set(previous?.images.map(({ digest }) => digest));
  const sorted = [...info.images].sort((a, b) => Number(old.has(a.digest)) - Number(old.has(b.digest)));
  const names = [...new Set(sorted.map(({ image }) => image))];
  return names.slice(0, IMAGES_MAX).join("  ·  ") + (names.length > IMAGES_MAX ? " …" : "");
}

function Revision({ app, info, previous, current, stats }: Props) {
  const { revision, time_unix_ms, user, changes, failed, commit, cause } = info;
  const [open, setOpen] = useState(false);
  const counts = stats.filter((s) => s.revision === revision).map(({ total }) => total);
  return (
    <article aria-label={`Revision ${revision}`}>
      <div class="revision">
        <div>
          <h3>
            {`Revision ${revision}`}{" "}
            <small class="muted">{[cause, info.serving && "current"].filter(Boolean).join(", ")}</small>
          </h3>
          <p class="muted">{`${time_unix_ms ? moment(time_unix_ms) : "Time unknown"}${user && ` by ${user}`}`}</p>
          {failed.length > 0 && <State of={{ tone: "bad", word: failures(failed) }} />}
        </div>
        <div>
          {changes}
          {commit && (
            <p>
              <a href={href(["sources", app])}>Commit</a> {commitText(commit)}
            </p>
          )}
          <p class="muted mono">{imagesOf(info, previous)}</p>
        </div>
        <div>{counts.length > 0 && <State of={errorRateOf(counts)} />}</div>
        <div class="buttons">
          <a class="button" href={href(["apps", app, "logs"], { period: "all", revision: String(revision) })}>
            Logs
          </a>
          <button type="button" class="button" disabled={!previous} aria-expanded={open} onClick={() => setOpen(!open)}>
            Changes
          </button>
          {!(info.serving && revision === current) && <ActionButton action={rollbackTo(app, revision)} />}
        </div>
      </div>
      {open && previous && <Diff app={app} from={previous.revision} to={revision} />}
    </article>
  );
}

export function Revisions({ app, current }: { app: string; current: number }) {
  const { answer, error } = useAnswer("app-history", { app }, 60_000, String(current));
  const traffic = useAnswer("route-stats", { app }, 10_000);
  const stats = traffic.answer?.routes.flatMap(({ revisions }) => revisions) ?? [];
  return (
    <>
      <h2 class="unseen">Revisions</h2>
      <Failure error={error ?? traffic.error} old={answer} />
      <Failure error={missingNodes(traffic.answer)} />
      {answer && (
        <div class="card stack">
          {answer.revisions.map((info, i) => (
            <Revision
              key={info.revision}
              app={app}
              info={info}
              previous={answer.revisions[i + 1]}
              current={current}
              stats={stats}
            />
          ))}
        </div>
      )}
      {stats.length > 0 && (
        <p class="muted">
          Requests are counted by the current route nodes since they last started, without the proxy's own responses.
        </p>
      )}
    </>
  );
}
