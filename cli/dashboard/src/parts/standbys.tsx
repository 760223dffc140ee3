// SPDX-License-Identifier: Apache-2.0
// The standby copies of an app's services. Their lag changes all the time, so it is polled.
import type { StandbyStatus } from "../link/messages";
import { useAnswer } from "../link/poll";
import { sentence } from "../model/format";
import { lagOf, ofStandby } from "../model/status";
import { Facts, Failure, State } from "./basics";

function Standby({ service, standby }: { service: string; standby: StandbyStatus }) {
  return (
    <article>
      <h3>
        {service} <State of={ofStandby(standby)} />
      </h3>
      {standby.reason && <p class="muted">{sentence(standby.reason)}</p>}
      <Facts
        facts={[
          ["Node", standby.node || "none"],
          ["Lag", lagOf(standby)],
          ["Failover", standby.copy_unix_ms > 0 && (standby.automatic ? "automatic" : "manual")],
        ]}
      />
    </article>
  );
}

export function Standbys({ app, news }: { app: string; news: string }) {
  const { answer, error } = useAnswer("app-status", { app }, 3000, news);
  return (
    <section aria-labelledby="standbys">
      <h2 id="standbys">Standby copies</h2>
      <Failure error={error} old />
      <div class="card stack">
        {answer?.services.map((s) => s.standby && <Standby key={s.service} service={s.service} standby={s.standby} />)}
      </div>
    </section>
  );
}
