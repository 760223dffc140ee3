// SPDX-License-Identifier: Apache-2.0
// "Needs attention": the scheduler's list of problems, grouped by node or service.
import type { Problem } from "../link/messages";
import { actFor } from "../link/session";
import { type Cluster, groupBy, subjectOf } from "../model/cluster";
import { ago, count } from "../model/format";
import { href } from "../model/location";
import { ofProblem } from "../model/status";
import { State } from "../parts/basics";
import { problemLines, Sentences, ServiceButtons } from "../parts/why";

const SUBJECTS_MAX = 8;

function Subject({ problems, cluster }: { problems: Problem[]; cluster: Cluster }) {
  const [worst] = problems;
  if (!worst) return null;
  const { tenant, app, service, node, code } = worst;
  const s = !tenant && cluster.services.find((one) => one.app === app && one.service === service);
  const page = href(code.startsWith("source.") ? ["sources", app] : app ? ["apps", app] : ["nodes", node]);
  const name = app ? [app, service].filter(Boolean).join(" / ") : `Node ${node}`;
  return (
    <article>
      <h3>
        <a href={page} onClick={tenant ? () => actFor(tenant, page) : undefined}>
          {tenant ? `Tenant ${tenant}: ${name}` : name}
        </a>{" "}
        <State of={ofProblem(worst)} /> <small class="muted">{ago(worst.since_unix_ms)}</small>
      </h3>
      <Sentences tone={ofProblem(worst).tone} lines={problemLines(problems)}>
        {s && <ServiceButtons service={s} cluster={cluster} />}
      </Sentences>
    </article>
  );
}

export function Attention({ cluster }: { cluster: Cluster }) {
  const subjects = [...groupBy(cluster.problems, subjectOf)];
  const more = subjects.length - SUBJECTS_MAX;
  if (!subjects.length) return null;
  return (
    <section aria-labelledby="attention">
      <h2 id="attention">Needs attention</h2>
      <div class="card stack">
        {subjects.slice(0, SUBJECTS_MAX).map(([key, problems]) => (
          <Subject key={key} problems={problems} cluster={cluster} />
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
