// SPDX-License-Identifier: Apache-2.0
// The first page: a summary, the current problems, and the apps.
import { useMemo } from "preact/hooks";
import type { AppSummary } from "../link/messages";
import { mayWrite, seesMachines } from "../link/session";
import { type Cluster, groupBy } from "../model/cluster";
import { href } from "../model/place";
import { ofApp, ofContainer, ofNode, summarize, type Verdict } from "../model/verdict";
import { ago, number } from "../model/words";
import { Bar, Head, State } from "../parts/basics";
import { Charts } from "../parts/charts";
import { type Column, Table } from "../parts/table";
import { Attention } from "./attention";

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
    name: "Updated",
    width: 8,
    look: "right muted wide",
    text: (a) => ago(a.updated_unix_ms),
    order: (a) => -a.updated_unix_ms,
  },
];

function Figure({ what, to, verdicts }: { what: string; to: string; verdicts: Verdict[] }) {
  const counts = summarize(verdicts);
  return (
    <a class="card figure" href={to}>
      <span class="muted">{what}</span>
      <b>{number(verdicts.length)}</b>
      <Bar whole={verdicts.length} parts={counts.map(({ tone, n }) => [tone, n])} />
      <small class="muted">{counts.map(({ word, n }) => `${number(n)} ${word}`).join(" · ") || "none"}</small>
    </a>
  );
}

export function Apps({ cluster }: { cluster: Cluster }) {
  const rows = useMemo(() => {
    const services = groupBy(cluster.services, ({ app }) => app);
    return cluster.apps.map((app) => ({ ...app, verdict: ofApp(app, services.get(app.name) ?? []) }));
  }, [cluster.apps, cluster.services]);
  const none = <>No apps are deployed yet. {mayWrite() && <a href="#/deploy">Deploy a Compose file</a>}</>;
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
