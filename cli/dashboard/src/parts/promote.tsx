// SPDX-License-Identifier: Apache-2.0
// The promotion dialog. It shows the scheduler's plan, and the request names the revision of that plan.
import { useState } from "preact/hooks";
import { call, Refused } from "../link/api";
import type { PromotionPlan, SourceInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { isAdmin, mayOperate, previews } from "../link/session";
import { commitText } from "../model/history";
import { href } from "../model/location";
import { type Promotion, promotionsOf } from "../model/promotion";
import { type Action, ActionButton } from "./action";
import { Facts, Failure } from "./basics";

function Plan({
  plan: { commit, current, changes, error, from_revision, plan },
  app,
}: {
  plan: PromotionPlan;
  app: string;
}) {
  return (
    <>
      <Facts
        facts={[
          ["Now", commitText(current) || `${app} has no commit`],
          ["New", commitText(commit)],
        ]}
      />
      {changes && <pre class="output">{changes.replace(/^ DRY-RUN MODE - +/gm, "")}</pre>}
      {error ? (
        <p class="notice bad">{`The commit would be rejected: ${error}`}</p>
      ) : (
        <>
          <input type="hidden" name="from_revision" value={from_revision} />
          <input type="hidden" name="plan" value={plan} />
        </>
      )}
    </>
  );
}

/** The plan has the accepted release, which may not be the commit that the user has just pushed. */
function Warning({ source }: { source?: SourceInfo }) {
  if (!source || ["current", "checking"].includes(source.state)) return null;
  const { app, state, detail } = source;
  return <p class="notice warn">{`The source of ${app} is in the state ${state}${detail && `: ${detail}`}`}</p>;
}

const choiceText = (from: string, to: string) =>
  from === to ? `Keep the release of ${to}, with its current variables` : `From ${from} to ${to}`;

function Fields({ choices, sources }: { choices: Promotion[]; sources: SourceInfo[] }) {
  const [chosen, setChosen] = useState(0);
  const [approve, setApprove] = useState(false);
  const request = { ...choices[chosen], approve };
  // Not refreshed, so that the commit cannot change while the user reads the plan.
  const { answer, error } = useAnswer("source-promote-plan", request, Number.POSITIVE_INFINITY);
  return (
    <>
      <label class="field">
        Apps
        <select name="choice" value={chosen} onChange={(event) => setChosen(Number(event.currentTarget.value))}>
          {choices.map(({ from_app, app }, i) => (
            <option key={i} value={i}>
              {choiceText(from_app, app)}
            </option>
          ))}
        </select>
      </label>
      <Warning source={sources.find(({ app }) => app === request.from_app && app !== request.app)} />
      <Failure error={error} />
      {answer ? <Plan plan={answer} app={request.app ?? ""} /> : !error && <p class="muted">Planning the promotion…</p>}
      {isAdmin() && (approve || answer?.error) && (
        <label class="check">
          <input name="approve" type="checkbox" checked={approve} onChange={() => setApprove(!approve)} /> Approve all
          access that the commit asks for
        </label>
      )}
    </>
  );
}

const promote = (choices: Promotion[], sources: SourceInfo[]): Action => ({
  verb: "Promote",
  subject: "a release",
  app: choices[0]?.app,
  question: "The target gets the same commit and images, and keeps its own variables, routes and data.",
  fields: <Fields choices={choices} sources={sources} />,
  async run(form) {
    const choice = choices[Number(form.get("choice"))];
    const from_revision = Number(form.get("from_revision"));
    if (!choice || !from_revision) throw new Refused("a promotion needs a plan without errors", 0);
    await call("source-promote", {
      ...choice,
      from_revision,
      plan: String(form.get("plan")),
      approve: form.has("approve"),
    });
    location.assign(href(["sources", choice.app]));
    return `${choice.app}: deploying revision ${from_revision} of ${choice.from_app}`;
  },
});

export function PromoteButton({ app, sources }: { app: string; sources: SourceInfo[] }) {
  const lasting = sources.filter((source) => !previews.get().some((preview) => preview.app === source.app));
  const choices = promotionsOf(app, lasting).filter((choice) => mayOperate(choice.app) && mayOperate(choice.from_app));
  return choices.length ? <ActionButton action={promote(choices, sources)} /> : null;
}
