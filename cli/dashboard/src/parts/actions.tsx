// SPDX-License-Identifier: Apache-2.0
// All actions of the dashboard except deploying, rollbacks and canaries.
import { call } from "../link/api";
import type { LifeVerb, NodeInfo } from "../link/messages";
import type { Service } from "../model/cluster";
import { count } from "../model/format";
import { type Action, withConsequences } from "./action";

/** NAME is a service or a container; without one, the app is meant. */
function life(verb: LifeVerb, does: string, app: string, name?: string) {
  const subject = name ?? app;
  async function run() {
    const answer = await call("app-life", { app, verb, names: name ? [name] : [] });
    const n = answer.containers.length + answer.unlisted;
    return n ? `${subject}: ${does} ${count(n, "container")}` : `${subject}: nothing to do`;
  }
  return { subject, app, run };
}

export const start = (app: string, name?: string): Action => ({
  verb: "Start",
  ...life("life_start", "starting", app, name),
});

export const stop = (app: string, name?: string): Action => ({
  verb: "Stop",
  question: "It will be unavailable until you start it again. Its files are kept.",
  danger: true,
  ...life("life_stop", "stopping", app, name),
});

export const restart = (app: string, name?: string): Action => ({
  verb: "Restart",
  question: "It will be unavailable during the restart. Its files are kept.",
  ...life("life_restart", "restarting", app, name),
});

export const unpause = (app: string, name: string): Action => ({
  verb: "Unpause",
  ...life("life_unpause", "unpausing", app, name),
});

export const scale = ({ app, service, replicas }: Service): Action => ({
  verb: "Scale",
  subject: service,
  app,
  question: `It has ${count(replicas, "replica")}. Scaling down removes the excess replicas.`,
  fields: (
    <label class="field">
      Replicas
      <input name="replicas" type="number" min={0} max={10000} required defaultValue={String(replicas)} />
    </label>
  ),
  async run(form, consent) {
    const wanted = Number(form.get("replicas"));
    const answer = await call("app-scale", { app, services: [{ service, replicas: wanted }], consent });
    return withConsequences(`${service}: scaling to ${count(wanted, "replica")}`, answer);
  },
});

export const runJob = ({ app, service }: Service): Action => ({
  verb: "Run",
  subject: service,
  app,
  question: "The job runs once, now, regardless of its schedule.",
  run: async () => `${service}: created run ${(await call("job-run", { app, service })).name}`,
});

export const remove = (app: string): Action => ({
  verb: "Remove",
  subject: app,
  question: "Its containers, anonymous volumes, logs and revisions are deleted. This cannot be undone.",
  danger: true,
  fields: (
    <label class="check">
      <input name="volumes" type="checkbox" /> Also delete its volumes and their data
    </label>
  ),
  async run(form, consent) {
    const answer = await call("app-remove", { app, volumes: form.has("volumes"), consent });
    return withConsequences(`${app}: being removed`, answer);
  },
});

export const drain = ({ name, tasks }: NodeInfo): Action => ({
  verb: "Drain",
  subject: name,
  question: `The node becomes unschedulable, and its ${count(tasks, "container")} will move to other nodes if possible.`,
  danger: true,
  run: async () =>
    withConsequences(`${name}: draining`, await call("node-mode", { node: name, mode: "node_draining" })),
});

export const activate = ({ name }: NodeInfo): Action => ({
  verb: "Activate",
  subject: name,
  run: () => call("node-mode", { node: name, mode: "node_active" }).then(() => `${name}: schedulable again`),
});
