// SPDX-License-Identifier: Apache-2.0
// The apps that are deployed from Git, and the deployments of one of them.
import { call, Refused } from "../link/api";
import type { SourceInfo, SourceRun } from "../link/messages";
import { useAnswer } from "../link/poll";
import { mayWrite } from "../link/session";
import { ago, moment } from "../model/format";
import { commitText } from "../model/history";
import { href } from "../model/location";
import type { Status } from "../model/status";
import { type Action, ActionButton } from "../parts/action";
import { Facts, Failure, Head, Omitted, State } from "../parts/basics";
import { type Column, Table } from "../parts/table";
import { Missing } from "./missing";

const EVERY_MS = 3000;

const TONES: Record<string, Status["tone"]> = {
  current: "good",
  deployed: "good",
  checking: "busy",
  deploying: "busy",
  waiting: "busy",
  "rolling-out": "busy",
  degraded: "bad",
  changed: "warn",
  "old-image": "warn",
  rejected: "bad",
  failed: "bad",
  "rollout-failed": "bad",
  stale: "warn",
};
const statusOf = (word: string): Status => ({ tone: TONES[word] ?? "idle", word });

// The states in which a sync has succeeded: the commit is written, and its rollout has not failed.
const WRITTEN = ["current", "rolling-out", "degraded", "changed", "old-image"];

const sync = (app: string): Action => ({
  verb: "Sync",
  subject: app,
  async run() {
    const { state, detail, last, app_revision, attempted } = await call("source-sync", { app });
    if (!WRITTEN.includes(state)) throw new Refused(`${app}: ${detail || state}`, 0);
    if (attempted) return `${app}: the commit is revision ${last?.revision}`;
    return `${app}: no new commit${app_revision === last?.revision ? "" : `; the app has changed since, to revision ${app_revision}`}`;
  },
});

const change = (app: string, verb: "Pause" | "Resume"): Action => ({
  verb,
  subject: app,
  run: () => call("source-change", { app, action: verb.toLowerCase() }).then(() => `${app}: ${verb.toLowerCase()}d`),
});

const COLUMNS: Column<SourceInfo>[] = [
  { name: "App", text: (s) => s.app, cell: (s) => <a href={href(["sources", s.app])}>{s.app}</a> },
  { name: "Status", width: 10, text: (s) => s.state, cell: (s) => <State of={statusOf(s.state)} /> },
  { name: "Repository", look: "mono wider", text: (s) => s.settings?.url ?? "" },
  { name: "Deployed commit", look: "wide", text: (s) => commitText(s.deployed) },
  {
    name: "Checked",
    width: 8,
    look: "right muted wide",
    text: (s) => ago(s.checked_unix_ms),
    order: (s) => -s.checked_unix_ms,
  },
];

export function Sources() {
  const { answer, error } = useAnswer("source-list", {}, EVERY_MS);
  const none = "No sources. Add one with orlop source add.";
  return (
    <>
      <Head title="Sources" />
      <Failure error={error} old={answer} />
      <Omitted count={answer?.omitted} what="more sources" />
      {answer && <Table what="sources" rows={answer.sources} columns={COLUMNS} keyOf={(s) => s.app} none={none} />}
    </>
  );
}

function Run({ run: { commit, result, revision, time_unix_ms, error, log } }: { run: SourceRun }) {
  return (
    <article>
      <h3>
        {commitText(commit)} <State of={statusOf(result)} />
      </h3>
      <p class="muted">
        {[moment(time_unix_ms), revision && `revision ${revision}`, error].filter(Boolean).join("  ·  ")}
      </p>
      {log && (
        <details>
          <summary>Log</summary>
          <pre class="output">{log}</pre>
        </details>
      )}
    </article>
  );
}

function Runs({ app, news }: { app: string; news: string }) {
  const { answer, error } = useAnswer("source-logs", { app }, 60_000, news);
  return (
    <>
      <h2>Deployments</h2>
      <Failure error={error} old={answer} />
      {!!answer?.runs.length && (
        <div class="card stack">
          {answer.runs.map((run) => (
            <Run key={run.time_unix_ms} run={run} />
          ))}
        </div>
      )}
    </>
  );
}

export function OneSource({ app }: { app: string }) {
  const { answer, error } = useAnswer("source-list", {}, EVERY_MS);
  const source = answer?.sources.find((one) => one.app === app);
  if (!answer) return <Failure error={error} />;
  if (!source) return <Missing what={`source for app ${app}`} />;
  const { settings, state } = source;
  return (
    <>
      <Head title={app} above={[["Sources", "#/sources"]]} state={statusOf(state)}>
        <a class="button" href={href(["apps", app])}>
          View app
        </a>
        {state !== "paused" && <ActionButton action={sync(app)} />}
        <ActionButton action={change(app, state === "paused" ? "Resume" : "Pause")} />
      </Head>
      <Failure error={error} old />
      <Failure error={source.detail} />
      <div class="card">
        <Facts
          facts={[
            ["Repository", settings?.url],
            ["Branch or tag", settings?.ref || "the default branch"],
            ["Directory", settings?.path],
            ["Deployed commit", commitText(source.deployed)],
            ["Checked", ago(source.checked_unix_ms)],
            ["Credential", source.credential],
            ["Commit statuses", [settings?.status_provider, source.status_error].filter(Boolean).join(": ")],
            ["Builds", settings?.build ? "without root" : settings?.allow_build ? "as root" : "not allowed"],
            ["Added by", source.user],
          ]}
        />
      </div>
      {mayWrite() && <Runs app={app} news={String(source.last?.time_unix_ms)} />}
    </>
  );
}
