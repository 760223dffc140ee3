// SPDX-License-Identifier: Apache-2.0
// The rollback dialog. It shows the scheduler's plan, and the request names the revision of that plan.
import { useState } from "preact/hooks";
import { call, consentTo, Refused } from "../link/api";
import type { AppRollbackPlan, RevisionInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { cluster, type Service } from "../model/cluster";
import { moment } from "../model/format";
import { commitText, failures } from "../model/history";
import { type Action, withConsequences } from "./action";
import { Facts, Failure } from "./basics";
import { Consequences } from "./consequences";
import { Changes } from "./diff";

const revisionText = ({ revision, time_unix_ms, user, commit, failed }: RevisionInfo) =>
  [`Revision ${revision}`, time_unix_ms && moment(time_unix_ms), commitText(commit) || user, failures(failed)]
    .filter(Boolean)
    .join(", ");

function Plan({ plan }: { plan: AppRollbackPlan }) {
  const { consequences, diff } = plan;
  return (
    <>
      <input type="hidden" name="consent" value={JSON.stringify(consentTo(plan))} />
      <Consequences list={consequences} />
      {diff && <Changes diff={diff} />}
    </>
  );
}

function ServiceChoice({ app, chosen, choose }: { app: string; chosen: string[]; choose(names: string[]): void }) {
  const names = cluster.get()?.services.flatMap((s) => (s.app === app ? [s.service] : [])) ?? [];
  const toggle = (name: string) => choose(names.filter((one) => (one === name) !== chosen.includes(one)));
  return (
    <fieldset hidden={names.length < 2}>
      <legend>Only these services (none selected: the whole app)</legend>
      {names.map((name) => (
        <label key={name} class="check">
          <input
            name="service"
            type="checkbox"
            value={name}
            checked={chosen.includes(name)}
            onChange={() => toggle(name)}
          />
          {name}
        </label>
      ))}
    </fieldset>
  );
}

/** Without a FIXED target, the user can change the one that the scheduler proposes. */
function Fields({ app, preselected, fixed }: { app: string; preselected: string[]; fixed: number }) {
  const [chosen, setChosen] = useState(fixed);
  const [services, setServices] = useState(preselected);
  const [code_only, setCodeOnly] = useState(false);
  // Not refreshed, so that the target cannot change while the user reads it.
  const history = useAnswer("app-history", { app }, Number.POSITIVE_INFINITY);
  const plan = useAnswer("app-rollback-plan", { app, services, to: chosen, code_only }, Number.POSITIVE_INFINITY);
  const to = chosen || plan.answer?.to;
  const revisions = history.answer?.revisions ?? [];
  const commits: [string, string][] = [
    ["From", commitText((revisions.find(({ serving }) => serving) ?? revisions[0])?.commit)],
    ["To", commitText(revisions.find(({ revision }) => revision === to)?.commit)],
  ];
  return (
    <>
      {!fixed && (
        <label class="field">
          Target
          <select
            name="to"
            required
            value={to || ""}
            onChange={(event) => setChosen(Number(event.currentTarget.value))}
          >
            {!to && <option value="">{plan.error ? "Select a revision" : "Loading…"}</option>}
            {revisions.slice(1).map((info) => (
              <option key={info.revision} value={info.revision}>
                {revisionText(info)}
              </option>
            ))}
          </select>
        </label>
      )}
      {commits.some(([, text]) => text) && <Facts facts={commits} />}
      <ServiceChoice app={app} chosen={services} choose={setServices} />
      <label class="check">
        <input name="code_only" type="checkbox" checked={code_only} onChange={() => setCodeOnly(!code_only)} />
        {" Code only: keep the other settings of the current Compose file"}
      </label>
      <Failure error={plan.error ?? history.error} />
      {plan.answer ? <Plan plan={plan.answer} /> : !plan.error && <p class="muted">Loading the changes…</p>}
    </>
  );
}

const action = (subject: string, app: string, preselected: string[], fixed = 0): Action => ({
  verb: "Roll back",
  subject,
  app,
  question: "A rollback restores an earlier Compose file and its images. Variables, secrets, databases and data stay.",
  fields: <Fields app={app} preselected={preselected} fixed={fixed} />,
  async run(form) {
    const to = fixed || Number(form.get("to"));
    const services = form.getAll("service").map(String);
    if (!form.has("consent")) throw new Refused("a rollback needs a plan without errors", 0);
    const consent = JSON.parse(String(form.get("consent")));
    const answer = await call("rollback", { app, to, services, code_only: form.has("code_only"), consent });
    const result = `${answer.changed ? "rolling back to" : "already matches"} revision ${answer.as_revision}`;
    return withConsequences(`${services.join(", ") || app}: ${result}`, answer);
  },
});

export const rollback = (app: string, service?: Service) =>
  action(service?.service ?? app, app, service ? [service.service] : []);

export const rollbackTo = (app: string, to: number) => action(`${app} to revision ${to}`, app, [], to);
