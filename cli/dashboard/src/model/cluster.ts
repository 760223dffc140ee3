// SPDX-License-Identifier: Apache-2.0
// The local copy of the cluster state, updated by the `overview` stream, and whether it is stale.
import type * as M from "../link/messages";
import { follow } from "../link/stream";
import { naturally } from "./format";
import { keyOf, subjectOf, withResolvedRuns } from "./problems";
import { Value } from "./value";

export type Container = M.OverviewContainer & { resolved?: boolean };
export type Service = M.ServiceStatus & { app: string; image: string; problems?: M.Problem[] };
export type Node = M.NodeInfo & { problems?: M.Problem[] };

export interface Cluster {
  apps: M.AppSummary[];
  services: Service[];
  nodes: Node[];
  containers: Container[];
  /** Only an administrator who acts for no tenant gets these. */
  tenantContainers: Container[];
  /** Critical ones first, and nodes before services. */
  problems: M.Problem[];
}

/** Undefined until it has come whole. */
export const cluster = new Value<Cluster | undefined>(undefined);
/** Set while what is shown is old. */
export const lost = new Value<{ why: string; since: number } | undefined>(undefined);

interface Entry<T> {
  key: string;
  row: T;
  order: string;
}

/** Rows by key. Their list is made again only when one has changed, so views can tell by its identity. */
class Rows<T> {
  private readonly byKey = new Map<string, Entry<T>>();
  /** In the order of last time, and the new ones behind: that is quick to sort. */
  private entries: Entry<T>[] = [];
  private sorted: T[] | undefined;

  put(key: string, row: T, name = key) {
    const entry = { key, row, order: naturally(name) };
    const old = this.byKey.get(key);
    if (old) Object.assign(old, entry);
    else this.entries.push(entry);
    this.byKey.set(key, old ?? entry);
    this.sorted = undefined;
  }

  remove(key: string) {
    if (this.byKey.delete(key)) this.sorted = undefined;
  }

  list() {
    if (this.sorted) return this.sorted;
    this.entries = this.entries.filter((entry) => this.byKey.get(entry.key) === entry);
    this.entries.sort((a, b) => (a.order < b.order ? -1 : 1));
    this.sorted = this.entries.map(({ row }) => row);
    return this.sorted;
  }
}

const noRows = () => ({
  app: new Rows<M.AppSummary>(),
  service: new Rows<Service>(),
  node: new Rows<M.NodeInfo>(),
  container: new Rows<Container>(),
  tenantContainer: new Rows<Container>(),
  problem: new Rows<M.Problem>(),
});

/** Only a tenant's own stream has no nodes. Its keys and names do not include the tenant. */
const isOfTenant = (nodes: Rows<M.NodeInfo>) => !nodes.list().length;

function take(rows: ReturnType<typeof noRows>, news: M.Overview) {
  for (const app of news.apps) rows.app.put(app.name, app);
  for (const node of news.nodes) rows.node.put(node.name, node);
  for (const one of news.containers) rows.container.put(one.task, one, `${one.name} ${one.task}`);
  for (const one of news.tenant_containers) rows.tenantContainer.put(one.task, one, `${one.name} ${one.task}`);
  for (const { app, image, status } of news.services)
    if (status) rows.service.put(`${app}/${status.service}`, { ...status, app, image });
  for (const p of news.problems)
    rows.problem.put(
      `${keyOf(p)}${p.limit && `/${p.limit}`}`,
      p,
      `${p.severity} ${p.app ? 1 : 0} ${subjectOf(p)} ${p.code} ${p.limit}`,
    );
  for (const { kind, key } of news.gone) {
    const tenant = kind === "problem" && isOfTenant(rows.node) && rows.problem.list()[0]?.tenant;
    rows[kind as keyof typeof rows]?.remove(tenant ? key.replace("/", `/${tenant}@`) : key);
    if (kind === "container") rows.tenantContainer.remove(key);
  }
}

function clusterOf({ app, service, node, container, tenantContainer, problem }: ReturnType<typeof noRows>): Cluster {
  const problems = isOfTenant(node) ? problem.list().map((p) => ({ ...p, tenant: "" })) : problem.list();
  const bySubject = groupBy(problems, subjectOf);
  const withProblems = <T>(rows: T[], subject: (row: T) => string) =>
    problems.length ? rows.map((row) => ({ ...row, problems: bySubject.get(subject(row)) ?? [] })) : rows;
  const services = withProblems(service.list(), (s) => `${s.app}/${s.service}`);
  const jobs = new Set(services.filter((s) => s.schedule).map((s) => `${s.app}/${s.service}`));
  const nodes = withProblems(node.list(), (n) => n.name);
  return {
    apps: app.list(),
    services,
    nodes,
    containers: withResolvedRuns(container.list(), jobs),
    tenantContainers: tenantContainer.list(),
    problems,
  };
}

export function followCluster() {
  let rows = noRows();
  const stop = follow(
    "overview",
    { follow: true },
    {
      opened() {
        rows = noRows(); // what is shown stays until the new copy is whole
      },
      data(news) {
        take(rows, news);
        if (news.more) return;
        cluster.set(clusterOf(rows));
        lost.set(undefined);
      },
      lost: (why, since) => lost.set({ why, since: lost.get()?.since ?? since }),
    },
  );
  return () => {
    stop();
    cluster.set(undefined);
    lost.set(undefined);
  };
}

export function groupBy<T>(rows: T[], keyOf: (row: T) => string) {
  const groups = new Map<string, T[]>();
  for (const row of rows) {
    const key = keyOf(row);
    if (!groups.get(key)?.push(row)) groups.set(key, [row]);
  }
  return groups;
}
