// SPDX-License-Identifier: Apache-2.0
// The first page: how all is, what is not well, and the apps.
import { useMemo } from "preact/hooks";
import { useAnswer } from "../link/ask";
import type { AppSummary } from "../link/messages";
import { mayWrite, seesMachines } from "../link/session";
import { type Cluster, groupBy } from "../model/cluster";
import { href } from "../model/place";
import { isUnwell, ofApp, ofContainer, ofNode, ofService, type Verdict } from "../model/verdict";
import { ago, count, number } from "../model/words";
import { Bar, Head, State } from "../parts/basics";
import { Charts } from "../parts/charts";
import { type Column, Table } from "../parts/table";
import { Sentences, WhyService } from "../parts/why";
import { WhyNode } from "./nodes";

type Row = AppSummary & { verdict: Verdict };

const COLUMNS: Column<Row>[] = [
  { name: "App", text: (a) => a.name, cell: (a) => <a href={href(["apps", a.name])}>{a.name}</a> },
  { name: "State", width: 9.5, text: (a) => a.verdict.word, cell: (a) => <State of={a.verdict} /> },
  {
    name: "Running",
    look: "wide",
    text: (a) => `${number(a.tasks_running)} of ${number(a.tasks_wanted)}`,
    order: (a) => a.tasks_running,
    cell: (a) => (
      <span class="share">
        <Bar whole={a.tasks_wanted} parts={[["good", a.tasks_running]]} />
        {number(a.tasks_running)} of {number(a.tasks_wanted)}
      </span>
    ),
  },
  { name: "Services", width: 6, look: "right wider", text: (a) => String(a.services) },
  { name: "Revision", width: 6, look: "right wider", text: (a) => String(a.revision) },
  {
    name: "Changed",
    width: 8,
    look: "right muted wide",
    text: (a) => ago(a.updated_unix_ms),
    order: (a) => -a.updated_unix_ms,
  },
];

const SHOWN_MAX = 4; // each asks the scheduler why

function Figure({ what, to, verdicts }: { what: string; to: string; verdicts: Verdict[] }) {
  const tones = groupBy(verdicts, ({ tone }) => tone);
  const n = (tone: string) => tones.get(tone)?.length ?? 0;
  const parts = { good: "well", busy: "under way", warn: "in doubt", bad: "not well", idle: "at rest" };
  const said = Object.entries(parts).filter(([tone]) => n(tone));
  return (
    <a class="card figure" href={to}>
      <span class="muted">{what}</span>
      <b>{number(verdicts.length)}</b>
      <Bar whole={verdicts.length} parts={said.map(([tone]) => [tone, n(tone)])} />
      <small class="muted">{said.map(([tone, word]) => `${number(n(tone))} ${word}`).join(" · ") || "none"}</small>
    </a>
  );
}

function Attention({ cluster }: { cluster: Cluster }) {
  const nodes = cluster.nodes.filter((n) => isUnwell(ofNode(n)));
  const services = cluster.services.filter((s) => isUnwell(ofService(s))).sort((a, b) => +a.blocked - +b.blocked);
  const { answer } = useAnswer("route-list", {}, 30_000, `${cluster.apps.length} ${services.length}`);
  // As in `why`, labels count only where a proxy is named. A route without containers is its service's trouble.
  const proxies = answer?.proxies.length;
  const routes = answer?.routes.filter((r) => r.trouble && r.serving && (proxies || !r.route?.of_labels)) ?? [];
  const more = [nodes, services, routes].reduce((sum, { length }) => sum + Math.max(length - SHOWN_MAX, 0), 0);
  if (!nodes.length && !services.length && !routes.length) return null;
  return (
    <section aria-labelledby="attention">
      <h2 id="attention">Needs attention</h2>
      <div class="card stack">
        {nodes.slice(0, SHOWN_MAX).map((n) => (
          <article key={n.name}>
            <h3>
              <a href={href(["nodes", n.name])}>Node {n.name}</a> <State of={ofNode(n)} />
            </h3>
            <WhyNode node={n} />
          </article>
        ))}
        {services.slice(0, SHOWN_MAX).map((s) => (
          <article key={`${s.app}/${s.service}`}>
            <h3>
              <a href={href(["apps", s.app])}>{`${s.app} / ${s.service}`}</a> <State of={ofService(s)} />
            </h3>
            <WhyService service={s} cluster={cluster} />
          </article>
        ))}
        {routes.slice(0, SHOWN_MAX).map(({ app, url, trouble }) => (
          <article key={url}>
            <h3>
              <a href={href(["apps", app])}>{`${app}: ${url}`}</a>
            </h3>
            <Sentences tone="warn" lines={[trouble]} />
          </article>
        ))}
        {more > 0 && <p class="muted">And {count(more, "other")}: see the lists of apps and nodes.</p>}
      </div>
    </section>
  );
}

export function Apps({ cluster }: { cluster: Cluster }) {
  const rows = useMemo(() => {
    const services = groupBy(cluster.services, ({ app }) => app);
    return cluster.apps.map((app) => ({ ...app, verdict: ofApp(app, services.get(app.name) ?? []) }));
  }, [cluster.apps, cluster.services]);
  const none = <>No app runs here yet. {mayWrite() && <a href="#/deploy">Deploy a Compose file</a>}</>;
  return (
    <>
      <Head title="Overview" />
      <div class="figures">
        <Figure what="Apps" to="#/" verdicts={rows.map(({ verdict }) => verdict)} />
        <Figure what="Containers" to="#/containers" verdicts={cluster.containers.map(ofContainer)} />
        {seesMachines() && <Figure what="Nodes" to="#/nodes" verdicts={cluster.nodes.map(ofNode)} />}
      </div>
      <Attention cluster={cluster} />
      {rows.length > 0 && <Charts of={{}} />}
      <h2>Apps</h2>
      <Table what="apps" rows={rows} columns={COLUMNS} keyOf={({ name }) => name} none={none} />
    </>
  );
}
