// SPDX-License-Identifier: Apache-2.0
// The rollback dialog. It shows the target revision and its changes, and the request names that revision.
import { useState } from "preact/hooks";
import { call } from "../link/api";
import { useAnswer } from "../link/poll";
import type { Service } from "../model/cluster";
import { moment } from "../model/format";
import { failures, rollbackTarget } from "../model/history";
import type { Action } from "./action";
import { Failure } from "./basics";
import { Diff } from "./diff";

const EFFECT = "A rollback also restores that revision's secrets and configs. Volume data is unchanged.";

async function rollBack(app: string, to: number, service?: string) {
  const { changed, as_revision } = await call("rollback", { app, to, services: service ? [service] : [] });
  return `${service ?? app}: ${changed ? "rolling back to" : "already matches"} revision ${as_revision}`;
}

function Target({ app, service }: { app: string; service?: Service }) {
  // Loaded once, so that the target cannot change while the user reads it.
  const { answer, error } = useAnswer("app-history", { app }, Number.POSITIVE_INFINITY);
  const [chosen, setChosen] = useState(0);
  const [current, ...older] = answer?.revisions ?? [];
  const to = chosen || (answer ? rollbackTarget(answer, service?.service, service?.good_revision) : 0);
  return (
    <>
      <label class="field">
        Target
        <select name="to" required value={to || ""} onChange={(event) => setChosen(Number(event.currentTarget.value))}>
          {!to && <option value="">{answer ? "Select a revision" : "Loading…"}</option>}
          {older.map(({ revision, time_unix_ms, user, failed }) => (
            <option key={revision} value={revision}>
              {[`Revision ${revision}`, time_unix_ms && moment(time_unix_ms), user, failures(failed)]
                .filter(Boolean)
                .join(", ")}
            </option>
          ))}
        </select>
      </label>
      <Failure error={error} />
      {current && to > 0 && <Diff app={app} from={current.revision} to={to} service={service?.service} />}
    </>
  );
}

export const rollback = (app: string, service?: Service): Action => ({
  verb: "Roll back",
  subject: service?.service ?? app,
  question: `Select the revision to deploy again. ${EFFECT}`,
  fields: <Target app={app} service={service} />,
  run: (form) => rollBack(app, Number(form.get("to")), service?.service),
});

export const rollbackTo = (app: string, current: number, to: number): Action => ({
  verb: "Roll back",
  subject: `${app} to revision ${to}`,
  question: EFFECT,
  fields: <Diff app={app} from={current} to={to} />,
  run: () => rollBack(app, to),
});
