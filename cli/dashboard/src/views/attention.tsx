// SPDX-License-Identifier: Apache-2.0
// "Needs attention": the scheduler's list of problems, grouped by cause, and by node or service.
import type { Problem } from "../link/messages";
import { actFor } from "../link/session";
import type { Cluster } from "../model/cluster";
import { ago, count } from "../model/format";
import { href } from "../model/location";
import { type Incident, incidentsOf } from "../model/problems";
import { ofProblem } from "../model/status";
import { State } from "../parts/basics";
import { problemLines, Sentences, ServiceButtons } from "../parts/why";

const SUBJECTS_MAX = 8;
const EFFECTS_MAX = 10;

function SubjectLink({ of: { tenant, app, service, node, code } }: { of: Problem }) {
  const path = code.startsWith("source.") ? ["sources", app] : app ? ["apps", app] : ["nodes", node].filter(Boolean);
  const name = app ? [app, service].filter(Boolean).join(" / ") : node ? `Node ${node}` : "Cluster";
  return (
    <a href={href(path)} onClick={tenant ? () => actFor(tenant, href(path)) : undefined}>
      {tenant ? `Tenant ${tenant}: ${name}` : name}
    </a>
  );
}

/** Their own remedies are left out, because the cause's remedy applies. */
function Effects({ effects }: { effects: Problem[] }) {
  const more = effects.length - EFFECTS_MAX;
  return (
    <div class="effects">
      <p class="muted">{`This causes ${count(effects.length, "other problem")}:`}</p>
      <ul>
        {effects.slice(0, EFFECTS_MAX).map((p, i) => (
          <li key={i}>
            <SubjectLink of={p} /> <State of={ofProblem(p)} /> <span class="muted">{p.text}</span>
          </li>
        ))}
        {more > 0 && <li class="muted">{`And ${more} more.`}</li>}
      </ul>
    </div>
  );
}

function Subject({ incident: { problems, effects }, cluster }: { incident: Incident; cluster: Cluster }) {
  const [worst] = problems;
  if (!worst) return null;
  const s = !worst.tenant && cluster.services.find((one) => one.app === worst.app && one.service === worst.service);
  return (
    <article>
      <h3>
        <SubjectLink of={worst} /> <State of={ofProblem(worst)} />{" "}
        <small class="muted">{ago(worst.since_unix_ms)}</small>
      </h3>
      <Sentences tone={ofProblem(worst).tone} lines={problemLines(problems)}>
        {s && <ServiceButtons service={s} cluster={cluster} />}
      </Sentences>
      {effects.length > 0 && <Effects effects={effects} />}
    </article>
  );
}

export function Attention({ cluster }: { cluster: Cluster }) {
  const subjects = [...incidentsOf(cluster.problems)];
  const more = subjects.length - SUBJECTS_MAX;
  if (!subjects.length) return null;
  return (
    <section aria-labelledby="attention">
      <h2 id="attention">Needs attention</h2>
      <div class="card stack">
        {subjects.slice(0, SUBJECTS_MAX).map(([key, incident]) => (
          <Subject key={key} incident={incident} cluster={cluster} />
        ))}
        {more > 0 && (
          <p class="muted">
            And {count(more, "other")}: <code>orlop status</code> lists them.
          </p>
        )}
      </div>
    </section>
  );
}
