// SPDX-License-Identifier: Apache-2.0
// The dialogs that add a Git source and change its settings.
import { call } from "../link/api";
import type { SourceSettings } from "../link/messages";
import { me } from "../link/session";
import { href } from "../model/location";
import { ownApps } from "../model/rights";
import type { Action } from "./action";
import { CheckField, fieldText, fieldWords, TextField } from "./fields";

function AppField() {
  const own = ownApps(me.get());
  if (!own.length) return <TextField name="app" label="App" required />;
  return (
    <label class="field">
      App
      <select name="app">
        {own.map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
    </label>
  );
}

function MoreFields({ old }: { old?: SourceSettings }) {
  return (
    <details>
      <summary>More settings</summary>
      <div class="fields">
        <TextField name="path" label="Directory" value={old?.path} hint="the repository's root" />
        <TextField name="files" label="Compose files" value={old?.files.join(" ")} hint="compose.yaml" />
        <TextField name="profiles" label="Profiles" value={old?.profiles.join(" ")} hint="none" />
        <TextField name="base_images" label="Built or imported base images" value={old?.build?.base_images.join(" ")} />
        <TextField name="token_user" label="User of the token" hint="only if the server needs one" />
        <TextField name="ssh_key" label="Private SSH deploy key" multiline />
        <TextField name="known_hosts" label="SSH host keys" hint="trust the first" multiline />
        <TextField name="ca" label="CA certificate of the Git server" hint="the system's CAs" multiline />
        <label class="field">
          Commit statuses
          <select name="status_provider">
            {["", "github", "gitlab", "gitea"].map((name) => (
              <option key={name} value={name} selected={name === (old?.status_provider ?? "")}>
                {name || "none"}
              </option>
            ))}
          </select>
        </label>
        <TextField name="status_token" label="Token for commit statuses" secret />
        <TextField name="registry" label="Private registry" hint="ghcr.io" />
        <TextField name="registry_user" label="Registry user" />
        <TextField name="registry_password" label="Registry password" secret />
      </div>
    </details>
  );
}

function Fields({ app, old }: { app?: string; old?: SourceSettings }) {
  return (
    <>
      {!app && <AppField />}
      <TextField
        name="url"
        label="Repository URL"
        value={old?.url}
        hint="https://git.example.org/acme/shop.git"
        required
      />
      <TextField name="ref" label="Branch or tag" value={old?.ref} hint="the default branch" />
      <TextField name="token" label="Access token" hint="for a private repository" secret />
      <CheckField name="build" checked={!!old?.build}>
        Build images, without root
      </CheckField>
      <CheckField name="promote_only" checked={old?.promote_only}>
        Deploy only what is promoted, as for production
      </CheckField>
      <MoreFields old={old} />
    </>
  );
}

/** Settings that have no field keep their OLD values. */
function settingsOf(form: FormData, app: string, old?: SourceSettings) {
  const status_provider = fieldText(form, "status_provider");
  return {
    ...old,
    app,
    url: fieldText(form, "url"),
    ref: fieldText(form, "ref"),
    path: fieldText(form, "path"),
    files: fieldWords(form, "files"),
    profiles: fieldWords(form, "profiles"),
    promote_only: form.has("promote_only"),
    build: form.has("build") ? { base_images: fieldWords(form, "base_images") } : undefined,
    allow_build: old?.allow_build && !form.has("build"),
    status_provider,
    status_api: status_provider && old?.status_api,
  };
}

function credentialsOf(form: FormData) {
  const text = (name: string) => fieldText(form, name);
  const file = (name: string) => text(name) && `${text(name).replaceAll("\r", "")}\n`; // OpenSSH needs the last newline
  const login = { registry: text("registry"), user: text("registry_user"), password: text("registry_password") };
  return {
    token: text("token"),
    token_user: text("token_user"),
    status_token: text("status_token"),
    ssh_key: file("ssh_key"),
    known_hosts: file("known_hosts"),
    ca: file("ca"),
    logins: login.registry ? [login] : [],
  };
}

/** Without APP, the user names it. */
export const addSource = (app?: string): Action => ({
  verb: "Add",
  subject: "a source",
  label: "Add a source",
  app: app ?? ownApps(me.get())[0],
  question: "Orlop deploys each new commit. If variables are missing, the source's page lists them.",
  fields: <Fields app={app} />,
  async run(form) {
    const settings = settingsOf(form, app ?? fieldText(form, "app"));
    await call("source-add", { settings, credentials: credentialsOf(form) });
    location.assign(href(["sources", settings.app]));
    return `${settings.app}: added the source`;
  },
});

export const changeSource = (old: SourceSettings): Action => ({
  verb: "Change",
  subject: `the source of ${old.app}`,
  app: old.app,
  question: "This replaces all credentials, so enter the tokens, keys, CA certificate and registry login again.",
  fields: <Fields app={old.app} old={old} />,
  async run(form, consent) {
    await call("source-add", {
      consent,
      settings: settingsOf(form, old.app, old),
      credentials: credentialsOf(form),
      replace: true,
    });
    return `${old.app}: changed the source`;
  },
});
