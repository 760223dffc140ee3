// SPDX-License-Identifier: Apache-2.0
// Uploads a Compose project. Only a draft that has passed a dry run can be deployed.
import { useState } from "preact/hooks";
import { call, consentTo, type Issue, Refused, textOf } from "../link/api";
import type { DeployAnswer } from "../link/messages";
import { cluster, lost } from "../model/cluster";
import { sentence } from "../model/format";
import { href } from "../model/location";
import { composeFiles, type Files } from "../model/project";
import { useValue, Value } from "../model/value";
import { failureOf, tell } from "../parts/action";
import { Head } from "../parts/basics";
import { Consequences } from "../parts/consequences";
import { ofChosen, ofDropped, type Taken } from "../parts/dropped";
import { Editor } from "../parts/editor";
import { Plan } from "../parts/plan";

interface Draft {
  files: Files;
  name: string;
  profiles: string;
  folder?: string;
}

interface Outcome {
  /** It says nothing about any other. */
  of?: Draft;
  busy?: string;
  plan?: DeployAnswer;
  failure?: string;
  issues?: Issue[];
}

const NO_DRAFT: Draft = { files: {}, name: "", profiles: "" };
/** It outlives a look at another view, but is never stored: it may hold secrets. */
const draft = new Value(NO_DRAFT);
const outcome = new Value<Outcome>({});

export function forgetDraft() {
  draft.set(NO_DRAFT);
  outcome.set({});
}

function nameOf({ name, folder = "", files }: Draft) {
  const named = Object.entries(files).some(([path, text]) =>
    path === ".env" ? /^COMPOSE_PROJECT_NAME=/m.test(text) : /compose.*\.ya?ml$/.test(path) && /^name:/m.test(text),
  );
  return name || (named ? "" : folder.toLowerCase().replace(/^[^a-z0-9]+|[^a-z0-9_-]/g, ""));
}

function enter({ app, revision, changed }: DeployAnswer) {
  tell(changed ? `${app}: deploying revision ${revision}` : `${app}: nothing has changed`);
  forgetDraft();
  const isThere = () => cluster.get()?.apps.some(({ name }) => name === app);
  const go = () => location.hash.startsWith("#/deploy") && location.assign(href(["apps", app]));
  if (isThere()) return void go();
  const stop = cluster.watch(() => {
    if (!isThere()) return;
    stop();
    go();
  });
}

/** Deploys the PLAN that the user has seen. Without one, it makes a dry run. */
async function send(plan?: DeployAnswer) {
  const dry_run = !plan;
  const of = draft.get();
  const profiles = of.profiles.split(/[\s,]+/).filter(Boolean);
  const request = {
    name: nameOf(of),
    files: of.files,
    compose: composeFiles(of.files),
    profiles,
    remove_orphans: true,
  };
  const say = (news: Outcome) => draft.get() === of && outcome.set({ of, ...news });
  say({ busy: dry_run ? "Checking…" : "Resolving images and deploying…" });
  try {
    const answer = await call("deploy", { ...request, dry_run, consent: plan && consentTo(plan) });
    const isConsequence = (issue: Issue) => answer.consequences.some(({ text }) => text === issue.text);
    if (dry_run) say({ plan: answer, issues: answer.issues.filter((issue) => !isConsequence(issue)) });
    else enter(answer);
  } catch (error) {
    const issues = error instanceof Refused ? error.issues : [];
    const placed = issues.some(({ warning }) => !warning);
    say({ issues, failure: placed ? "" : dry_run ? sentence(textOf(error)) : failureOf(error) });
  }
}

async function take(taken: Promise<Taken>) {
  try {
    const { files, folder } = await taken;
    draft.set({ ...draft.get(), files, folder: folder ?? draft.get().folder });
    await send();
  } catch (error) {
    outcome.set({ of: draft.get(), failure: `Cannot load the files: ${(error as Error).message}.` });
  }
}

/** Anywhere in the page. */
export function dropProject(data: DataTransfer) {
  // Files add to a draft only while it is shown. Otherwise they would get the name of another project.
  if (!location.hash.startsWith("#/deploy")) forgetDraft();
  void take(ofDropped(draft.get().files, data));
  location.assign("#/deploy");
}

function Chooser({ text, folder }: { text: string; folder?: boolean }) {
  function choose(input: HTMLInputElement) {
    if (input.files?.length) void take(ofChosen(draft.get().files, input.files));
    input.value = "";
  }
  return (
    <label class="button">
      {text}
      <input
        type="file"
        class="unseen"
        multiple
        ref={(input) => void (input && Object.assign(input, { webkitdirectory: !!folder }))}
        onChange={(event) => choose(event.currentTarget)}
      />
    </label>
  );
}

function Setting({ label, name, hint }: { label: string; name: "name" | "profiles"; hint: string }) {
  const now = useValue(draft);
  return (
    <label class="field">
      {label}
      <input
        placeholder={hint}
        value={now[name]}
        onInput={(event) => draft.set({ ...now, [name]: event.currentTarget.value })}
      />
    </label>
  );
}

function Steps({ now, said, go }: { now: Draft; said: Outcome; go(issue: Issue): void }) {
  const old = useValue(lost);
  const ready = !old && !said.busy && Object.values(now.files).some(Boolean);
  return (
    <section class="card steps" aria-label="Dry run">
      <div class="settings">
        <Setting label="App name" name="name" hint={nameOf(now) || "from the file"} />
        <Setting label="Profiles" name="profiles" hint="none" />
      </div>
      <div role="status">
        {!said.of && <p class="muted">Start with a dry run to validate the files and preview the changes.</p>}
        {said.busy && <p class="muted">{said.busy}</p>}
        {said.failure && <p class="notice bad">{said.failure}</p>}
        {said.issues?.map((issue, i) => (
          <p key={i} class={issue.warning ? "notice warn" : "notice bad"}>
            {issue.line > 0 && (
              <button type="button" class="link mono" onClick={() => go(issue)}>
                {`${issue.file}:${issue.line}:${issue.column}`}
              </button>
            )}{" "}
            {issue.warning && "warning: "}
            {issue.text}
          </p>
        ))}
        {said.plan && <Consequences list={said.plan.consequences} />}
        {said.plan && <Plan plan={said.plan} />}
      </div>
      <div class="buttons">
        <button
          type="button"
          class={said.plan ? "button" : "button first"}
          aria-disabled={!ready}
          onClick={() => ready && send()}
        >
          Dry run
        </button>
        {said.plan && (
          <button type="button" class="button first" disabled={!ready} onClick={() => send(said.plan)}>
            Deploy {said.plan.app}
          </button>
        )}
      </div>
    </section>
  );
}

export function Deploy() {
  const now = useValue(draft);
  const last = useValue(outcome);
  const said = last.of === now ? last : {};
  const [chosen, choose] = useState<{ file: string; at?: Issue }>({ file: "" });
  const paths = Object.keys(now.files).length ? Object.keys(now.files) : ["compose.yaml"];
  const file = paths.includes(chosen.file) ? chosen.file : (paths[0] ?? "");
  return (
    <>
      <Head title="Deploy">
        <Chooser text="Choose files" />
        <Chooser text="Choose a directory" folder />
        <button type="button" class="button" disabled={now === NO_DRAFT} onClick={forgetDraft}>
          Clear
        </button>
      </Head>
      <div class="deploy">
        <section class="card" aria-label="Files to upload">
          <div class="tabs">
            {paths.map((path) => (
              <button
                key={path}
                type="button"
                class="mono"
                aria-current={path === file}
                onClick={() => choose({ file: path })}
              >
                {path}
              </button>
            ))}
          </div>
          <Editor
            name={file}
            text={now.files[file] ?? ""}
            issues={said.issues?.filter((issue) => issue.file === file) ?? []}
            at={chosen.at}
            onInput={(text) => draft.set({ ...now, files: { ...now.files, [file]: text } })}
          />
        </section>
        <Steps now={now} said={said} go={(issue) => choose({ file: issue.file, at: { ...issue } })} />
      </div>
    </>
  );
}
