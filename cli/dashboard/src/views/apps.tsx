// SPDX-License-Identifier: Apache-2.0
// The first page: a summary, the current problems, and the apps.
import { useMemo } from "preact/hooks";
import type { AppSummary } from "../link/messages";
import { mayDeploy, me, previews, seesNodes } from "../link/session";
import { type Cluster, groupBy } from "../model/cluster";
import { ago, number } from "../model/format";
import { href } from "../model/location";
import { ownApps } from "../model/rights";
import { NOT_DEPLOYED, ofApp, ofContainer, ofNode, type Status, summarize } from "../model/status";
import { Bar, Head, State } from "../parts/basics";
import { Charts } from "../parts/charts";
import { type Column, Table } from "../parts/table";
import { Attention } from "./attention";

type Row = AppSummary & { status: Status };

function Name({ name }: Row) {
  return (
    <>
      <a href={href(["apps", name])}>{name}</a>
      {previews.get().some(({ app }) => app === name) && <small class="muted"> preview</small>}
    </>
  );
}

const COLUMNS: Column<Row>[] = [
  { name: "App", text: (a) => a.name, cell: Name },
  { name: "State", width: 9.5, text: (a) => a.status.word, cell: (a) => <State of={a.status} /> },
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
  { name: "Revision", width: 6, look: "right wider", text: (a) => String(a.serving_revision || a.revision) },
  {
    name: "Updated",
    width: 8,
    look: "right muted wide",
    text: (a) => ago(a.updated_unix_ms),
    order: (a) => -a.updated_unix_ms,
  },
];

function Figure({ what, to, statuses }: { what: string; to: string; statuses: Status[] }) {
  const counts = summarize(statuses);
  return (
    <a class="card figure" href={to}>
      <span class="muted">{what}</span>
      <b>{number(statuses.length)}</b>
      <Bar whole={statuses.length} parts={counts.map(({ tone, n }) => [tone, n])} />
      <small class="muted">{counts.map(({ word, n }) => `${number(n)} ${word}`).join(" · ") || "none"}</small>
    </a>
  );
}

/** A developer's apps, including those that are not deployed yet. */
function OwnApps({ rows }: { rows: Row[] }) {
  const names = ownApps(me.get());
  if (!names.length) return null;
  return (
    <section aria-labelledby="own">
      <h2 id="own">Your apps</h2>
      <div class="buttons">
        {names.map((name) => (
          <a key={name} class="button" href={href(["apps", name])}>
            {name} <State of={rows.find((row) => row.name === name)?.status ?? NOT_DEPLOYED} />
          </a>
        ))}
      </div>
    </section>
  );
}

export function Apps({ cluster }: { cluster: Cluster }) {
  const rows = useMemo(() => {
    const services = groupBy(cluster.services, ({ app }) => app);
    return cluster.apps.map((app) => ({ ...app, status: ofApp(app, services.get(app.name) ?? []) }));
  }, [cluster.apps, cluster.services]);
  const none = <>No apps are deployed yet. {mayDeploy() && <a href="#/deploy">Deploy a Compose file</a>}</>;
  return (
    <>
      <Head title="Overview" />
      <div class="figures">
        <Figure what="Apps" to="#/" statuses={rows.map(({ status }) => status)} />
        <Figure what="Containers" to="#/containers" statuses={cluster.containers.map(ofContainer)} />
        {seesNodes() && <Figure what="Nodes" to="#/nodes" statuses={cluster.nodes.map(ofNode)} />}
      </div>
      <OwnApps rows={rows} />
      <Attention cluster={cluster} />
      {rows.length > 0 && <Charts of={{}} />}
      <h2>Apps</h2>
      <Table what="apps" rows={rows} columns={COLUMNS} keyOf={({ name }) => name} none={none} />
    </>
  );
}
