// SPDX-License-Identifier: Apache-2.0
// Previews: those of all apps, and those of one app with their settings and variables.
import { call } from "../link/api";
import type { Preview, PreviewList, PreviewSettings, SourceInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { ago, moment, span } from "../model/format";
import { href } from "../model/location";
import { previewVariablesOf } from "../model/rights";
import { isUnhealthy, NOT_DEPLOYED, ofSource, type Status } from "../model/status";
import { type Action, ActionButton } from "../parts/action";
import { Empty, Facts, Failure, Head, Omitted, State } from "../parts/basics";
import { CheckField, fieldText, fieldWords, TextField } from "../parts/fields";
import { Variables } from "./variables";

const EVERY_MS = 2000;
const HOUR_MS = 3_600_000;
const DEFAULT_TTL_MS = 7 * 24 * HOUR_MS;
const DEFAULT_MAX = 10;

export const closePreview = ({ app, original, name, pull_request }: Preview): Action => ({
  verb: "Remove",
  subject: app,
  app: original,
  question: `Its containers and its copy of the data are deleted.${pull_request ? " While its pull request is open, it is created again with a new copy." : ""}`,
  danger: true,
  run: () => call("preview-close", { app: original, name }).then(() => `${app}: being removed`),
});

const configure = (app: string, old?: PreviewSettings): Action => ({
  verb: old ? "Change" : "Enable",
  subject: `previews of ${app}`,
  question: "A preview runs other code with a copy of this app's data. Its developers can read that data.",
  fields: (
    <>
      <TextField name="domain" label="Domain" value={old?.domain} hint="preview.example.org" required />
      <TextField
        name="shared"
        label="Variables, secrets and host paths to share"
        value={old?.shared.join(" ")}
        hint="none"
      />
      <label class="field">
        Hours that a preview lasts after its last update
        <input
          name="hours"
          type="number"
          min={0}
          step="any"
          required
          defaultValue={String((old?.ttl_ms || DEFAULT_TTL_MS) / HOUR_MS)}
        />
      </label>
      <label class="field">
        Most previews at a time
        <input name="max" type="number" min={1} required defaultValue={String(old?.max || DEFAULT_MAX)} />
      </label>
      <CheckField name="pull_requests" checked={old?.pull_requests}>
        Keep a preview for each open pull request
      </CheckField>
      <CheckField name="bots" checked={old?.bots}>
        Also for the pull requests of bots
      </CheckField>
    </>
  ),
  async run(form) {
    const settings = {
      app,
      domain: fieldText(form, "domain"),
      shared: fieldWords(form, "shared"),
      ttl_ms: Math.round(Number(form.get("hours")) * HOUR_MS),
      max: Number(form.get("max")),
      pull_requests: form.has("pull_requests"),
      bots: form.has("bots"),
    };
    await call("preview-configure", { app, settings });
    return `${app}: saved the preview settings`;
  },
});

const disable = (app: string): Action => ({
  verb: "Disable",
  subject: `previews of ${app}`,
  question: "All its previews are removed, with their data.",
  danger: true,
  run: () => call("preview-configure", { app }).then(() => `${app}: disabled previews`),
});

/** The source of a pull request knows more: whether the newest commit is the one that serves. */
function statusOf({ state, error }: Preview, source?: SourceInfo): Status {
  const acceptsDeployments = state !== "copying" && state !== "removing";
  if (acceptsDeployments && source && source.state !== "current") return ofSource(source.state);
  if (state === "empty") return NOT_DEPLOYED;
  if (state === "ready") return { tone: "good", word: state };
  return { tone: error ? "bad" : "busy", word: state };
}

export const expiryOf = ({ expires_unix_ms, pull_request }: Preview) =>
  expires_unix_ms ? `expires ${moment(expires_unix_ms)}` : `removed when pull request #${pull_request} is closed`;

function Row({ preview, source }: { preview: Preview; source?: SourceInfo }) {
  const { app, original, url, pull_request, title, created_unix_ms, error } = preview;
  return (
    <article aria-label={app}>
      <div class="row">
        <div>
          <h3>
            <a href={href(["apps", app])}>{app}</a> <State of={statusOf(preview, source)} />
          </h3>
          {pull_request > 0 && <p>{`#${pull_request} ${title}`}</p>}
          <p class="muted">{`Copy of ${original}, created ${ago(created_unix_ms)}, ${expiryOf(preview)}`}</p>
        </div>
        {/^https?:\/\//.test(url) && (
          <a href={url} target="_blank" rel="noreferrer">
            {url}
          </a>
        )}
        {source && (
          <a class="button" href={href(["sources", app])}>
            Deployments
          </a>
        )}
        {preview.state !== "removing" && <ActionButton action={closePreview(preview)} />}
      </div>
      <Failure error={error || (source && isUnhealthy(ofSource(source.state)) ? source.detail : "")} />
    </article>
  );
}

function List({ list, none }: { list: PreviewList; none: string }) {
  const sources = useAnswer("source-list", {}, EVERY_MS).answer?.sources;
  return (
    <>
      {list.errors.map(({ app, text }) => (
        <Failure key={app + text} error={`pull requests of ${app}: ${text}`} />
      ))}
      <div class="card stack">
        {list.previews.map((preview) => (
          <Row key={preview.app} preview={preview} source={sources?.find(({ app }) => app === preview.app)} />
        ))}
        {!list.previews.length && <Empty>{none}</Empty>}
      </div>
      <Omitted count={list.omitted} what="more previews" />
    </>
  );
}

function Settings({ settings }: { settings: PreviewSettings }) {
  const { app, domain, shared, ttl_ms, max, pull_requests } = settings;
  return (
    <>
      <section aria-labelledby="variables">
        <h2 id="variables">Variables of all previews</h2>
        <Variables app={previewVariablesOf(app)} />
      </section>
      <section aria-labelledby="settings">
        <h2 id="settings">Settings</h2>
        <div class="card">
          <Facts
            facts={[
              ["Domain", domain],
              ["Pull requests", pull_requests ? "each open one gets a preview" : "get no previews"],
              [`Shared by ${app}`, shared.join(", ") || "no variables, secrets or host paths"],
              [
                "Limits",
                `${max || DEFAULT_MAX} previews; one without a pull request lasts ${span(ttl_ms || DEFAULT_TTL_MS)}`,
              ],
            ]}
          />
        </div>
        <div class="buttons">
          <ActionButton action={configure(app, settings)} />
          <ActionButton action={disable(app)} />
        </div>
      </section>
    </>
  );
}

export function Previews({ app }: { app: string }) {
  const { answer, error } = useAnswer("preview-list", { app }, EVERY_MS);
  const settings = answer?.settings.find((one) => one.app === app);
  return (
    <>
      <h2 class="unseen">Previews</h2>
      <Failure error={error} old={answer} />
      {answer && (
        <List
          list={answer}
          none={settings ? "No previews." : "Previews are disabled. An administrator can enable them."}
        />
      )}
      {settings && <Settings settings={settings} />}
      <div class="buttons">{answer && !settings && <ActionButton action={configure(app)} first />}</div>
    </>
  );
}

export function AllPreviews() {
  const { answer, error } = useAnswer("preview-list", {}, EVERY_MS);
  return (
    <>
      <Head title="Previews" />
      <h2 class="unseen">All previews</h2>
      <Failure error={error} old={answer} />
      {answer && <List list={answer} none="No previews. An app's Previews tab has its settings." />}
    </>
  );
}
