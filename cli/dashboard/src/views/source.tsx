// SPDX-License-Identifier: Apache-2.0
// One Git source: its state, what keeps its commit from being deployed, and its deployments.
import { useState } from "preact/hooks";
import { call, type Question, Refused } from "../link/api";
import type { Consequence, SourceInfo, SourceRun } from "../link/messages";
import { useAnswer } from "../link/poll";
import { mayOperate, previews } from "../link/session";
import { ago, sentence } from "../model/format";
import { commitText } from "../model/history";
import { href } from "../model/location";
import { isUnhealthy, ofSource } from "../model/status";
import { type Action, ActionButton, failureOf, tell } from "../parts/action";
import { Facts, Failure, Head } from "../parts/basics";
import { Consequences } from "../parts/consequences";
import { TextField } from "../parts/fields";
import { PromoteButton } from "../parts/promote";
import { Runs } from "../parts/runs";
import { changeSource } from "../parts/sourceform";
import { Sentences } from "../parts/why";
import { Missing } from "./missing";
import { Variables } from "./variables";

// The states in which a sync has succeeded: the commit is written, and its rollout has not failed.
const WRITTEN = ["current", "rolling-out", "degraded", "changed", "old-image"];

async function syncAndReport(request: Question<"source-sync">) {
  const { app, state, detail, last, app_revision, attempted } = await call("source-sync", request);
  if (!WRITTEN.includes(state)) throw new Refused(`${app}: ${detail || state}`, 0);
  if (attempted) return `${app}: the commit is revision ${last?.revision}`;
  return `${app}: no new commit${app_revision === last?.revision ? "" : `; the app has changed since, to revision ${app_revision}`}`;
}

/** A build can take long, so the dialog closes at once and the page shows the progress. */
function deployInBackground(request: Question<"source-sync">) {
  syncAndReport(request).then(tell, (error) => tell(failureOf(error), true));
  return `${request.app}: requested a deployment`;
}

const sync = (app: string): Action => ({ verb: "Sync", subject: app, app, run: () => syncAndReport({ app }) });

const redeploy = (app: string): Action => ({
  verb: "Redeploy",
  subject: app,
  app,
  question:
    "The source deploys its commit again, with the current variables. This undoes a rollback or scaling; Promote can keep a rollback.",
  run: async () => deployInBackground({ app, redeploy: true }),
});

const approve = (app: string, commit: string, consequences: Consequence[]): Action => ({
  verb: "Approve",
  subject: `commit ${commit.slice(0, 12)}`,
  question: "The commit is deployed with all of the following. Review it first.",
  fields: <Consequences list={consequences.filter(({ refused }) => refused)} />,
  danger: true,
  run: async () => deployInBackground({ app, approve: commit }),
});

const setMissing = (app: string, names: string[]): Action => ({
  verb: "Set",
  subject: "the missing variables",
  label: "Set the missing variables",
  app,
  question: "The source then deploys the commit again. A variable that you leave empty stays unset.",
  fields: names.map((name, i) => <TextField key={name} name={`value-${i}`} label={name} />),
  async run(form) {
    const set = names.map((name, i) => ({ name, value: String(form.get(`value-${i}`)) })).filter(({ value }) => value);
    if (!set.length) throw new Refused("enter at least one value", 0);
    await call("variable-change", { app, set });
    return deployInBackground({ app, redeploy: true });
  },
});

const change = (app: string, verb: "Pause" | "Resume"): Action => ({
  verb,
  subject: app,
  app,
  run: () => call("source-change", { app, action: verb.toLowerCase() }).then(() => `${app}: ${verb.toLowerCase()}d`),
});

const remove = (app: string): Action => ({
  verb: "Remove",
  subject: `the source of ${app}`,
  app,
  question: "The app keeps running, but gets no new commits. The source's credentials and logs are deleted.",
  danger: true,
  async run(_, consent) {
    await call("source-change", { app, action: "remove", consent });
    location.assign("#/sources");
    return `${app}: removed the source`;
  },
});

function Obstacles({ app, run }: { app: string; run: SourceRun }) {
  const { commit, error, errors, missing_variables, needs_approval, consequences } = run;
  const reasons = errors.length ? errors : [error];
  const listsAll = missing_variables.every((name) => reasons.join().includes(name)); // a long reason is truncated
  const lines = [
    ...reasons,
    ...consequences.filter(({ refused }) => !refused).map(({ text }) => text),
    !listsAll ? `Missing variables: ${missing_variables.join(", ")}` : "",
    needs_approval ? "An administrator must approve the access that this commit asks for." : "",
  ];
  return (
    <section aria-labelledby="obstacles">
      <h2 id="obstacles">{`Commit ${commit?.id.slice(0, 12)} was rejected`}</h2>
      <Sentences tone="bad" lines={lines.filter(Boolean)}>
        {missing_variables.length > 0 && <ActionButton action={setMissing(app, missing_variables)} first />}
        {needs_approval && commit && <ActionButton action={approve(app, commit.id, consequences)} />}
      </Sentences>
    </section>
  );
}

function Keys({ app }: { app: string }) {
  const { answer, error } = useAnswer("source-key", { app }, Number.POSITIVE_INFINITY);
  if (!answer) return <Failure error={error} />;
  return (
    <Facts
      facts={[
        ["Webhook path", <code key="path">{`/hooks/${app}`}</code>],
        ["Webhook secret", <code key="secret">{answer.webhook_secret}</code>],
        ["Public key for SOPS", <code key="key">{answer.age_recipient}</code>],
      ]}
    />
  );
}

function Settings({ source }: { source: SourceInfo }) {
  const { app, settings } = source;
  const isPreview = previews.get().some((preview) => preview.app === app); // its settings follow the original's
  const [showsKeys, setShowsKeys] = useState(false);
  return (
    <section aria-labelledby="settings">
      <h2 id="settings">Settings</h2>
      <div class="card">
        <Facts
          facts={[
            ["Repository", settings?.url],
            ["Branch or tag", settings?.promote_only ? "none: only promotions" : settings?.ref || "the default branch"],
            ["Directory", settings?.path],
            ["Credential", source.credential],
            ["Commit statuses", [settings?.status_provider, source.status_error].filter(Boolean).join(": ")],
            ["Builds", settings?.build ? "without root" : settings?.allow_build ? "as root" : "not allowed"],
            ["Added by", source.user],
          ]}
        />
        {showsKeys && <Keys app={app} />}
      </div>
      {settings && mayOperate(app) && !isPreview && (
        <div class="buttons">
          <ActionButton action={changeSource(settings)} />
          <button type="button" class="button" aria-expanded={showsKeys} onClick={() => setShowsKeys(!showsKeys)}>
            Webhook and SOPS key
          </button>
          <ActionButton action={remove(app)} />
        </div>
      )}
    </section>
  );
}

function Detail({ source: { app, state, detail, last } }: { source: SourceInfo }) {
  if (state === "rejected" && last) return <Obstacles app={app} run={last} />;
  if (isUnhealthy(ofSource(state))) return <Failure error={detail} />;
  return detail ? <p class="muted">{sentence(detail)}</p> : null;
}

export function OneSource({ app }: { app: string }) {
  const { answer, error } = useAnswer("source-list", {}, 2000);
  const source = answer?.sources.find((one) => one.app === app);
  if (!answer) return <Failure error={error} />;
  if (!source) return <Missing what={`source for app ${app}`} />;
  const { state, last, app_revision, checked_unix_ms, deployed } = source;
  return (
    <>
      <Head
        title={app}
        above={[["Sources", "#/sources"]]}
        state={ofSource(state)}
        note={checked_unix_ms ? `checked ${ago(checked_unix_ms)}` : ""}
      >
        {app_revision > 0 && (
          <a class="button" href={href(["apps", app])}>
            View app
          </a>
        )}
        <PromoteButton app={app} sources={answer.sources} />
        {state !== "paused" && <ActionButton action={sync(app)} />}
        {state !== "paused" && last && <ActionButton action={redeploy(app)} />}
        <ActionButton action={change(app, state === "paused" ? "Resume" : "Pause")} />
      </Head>
      <Failure error={error} old />
      {deployed?.id && <p>{`Serving commit:  ${commitText(deployed)}`}</p>}
      <Detail source={source} />
      {mayOperate(app) && <Runs app={app} news={`${last?.time_unix_ms} ${state}`} isBusy={state === "deploying"} />}
      {!app_revision && (
        <section aria-labelledby="variables">
          <h2 id="variables">Variables</h2>
          <Variables app={app} />
        </section>
      )}
      <Settings source={source} />
    </>
  );
}
