// SPDX-License-Identifier: Apache-2.0
// Canary releases in progress, with the error rates of both revisions.
import { call } from "../link/api";
import type { CanaryInfo } from "../link/messages";
import { useAnswer } from "../link/poll";
import { moment, sentence } from "../model/format";
import { errorRate } from "../model/history";
import { type Action, ActionButton } from "./action";
import { Facts, Failure, State } from "./basics";

function decide(app: string, { service, revision, old_revision }: CanaryInfo, action: "promote" | "abort"): Action {
  const promotes = action === "promote";
  return {
    verb: promotes ? "Promote" : "Abort",
    subject: `the canary of ${service}`,
    app,
    question: `Revision ${promotes ? revision : old_revision} will serve all requests.`,
    danger: !promotes,
    async run() {
      await call("canary-decide", { app, service, action, revision });
      return `${service}: ${promotes ? "promoting" : "reverting"} revision ${revision}`;
    },
  };
}

function Canary({ app, canary }: { app: string; canary: CanaryInfo }) {
  const { service, revision, old_revision, until_unix_ms, counts, state } = canary;
  const rate = (side: "new" | "old") =>
    counts ? <State of={errorRate(counts[`${side}_requests`], counts[`${side}_errors`])} /> : "unknown";
  return (
    <article>
      <h3>{service}</h3>
      <p class="muted">{sentence(state)}</p>
      <Facts
        facts={[
          [`Revision ${revision} (new)`, rate("new")],
          [`Revision ${old_revision}`, rate("old")],
          ["Ends", until_unix_ms > 0 && moment(until_unix_ms)],
        ]}
      />
      <div class="buttons">
        <ActionButton action={decide(app, canary, "promote")} />
        <ActionButton action={decide(app, canary, "abort")} />
      </div>
    </article>
  );
}

export function Canaries({ app, news }: { app: string; news: string }) {
  const { answer, error } = useAnswer("canary-list", { app }, 3000, news);
  if (!answer?.canaries.length) return null;
  return (
    <section aria-labelledby="canaries">
      <h2 id="canaries">Canary releases</h2>
      <Failure error={error} old />
      <div class="card stack">
        {answer.canaries.map((canary) => (
          <Canary key={canary.service} app={app} canary={canary} />
        ))}
      </div>
    </section>
  );
}
