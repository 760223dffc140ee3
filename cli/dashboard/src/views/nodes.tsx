// SPDX-License-Identifier: Apache-2.0
// The map of nodes and their containers, and the node details.
import { useMemo, useState } from "preact/hooks";
import type { NodeInfo } from "../link/messages";
import { actFor } from "../link/session";
import { type Cluster, type Container, groupBy, type Node } from "../model/cluster";
import { bytes, count, matcher, number } from "../model/format";
import { href, useQuery } from "../model/location";
import { hasEnded, isUnhealthy, ofContainer, ofNode } from "../model/status";
import { ActionButton } from "../parts/action";
import { activate, drain } from "../parts/actions";
import { Bar, Empty, Facts, Head, Search, State } from "../parts/basics";
import { Charts } from "../parts/charts";
import { Tiles } from "../parts/tiles";
import { problemLines, Sentences } from "../parts/why";
import { ContainerList } from "./containers";
import { Missing } from "./missing";

const NODES_AT_ONCE = 24;
const SERVICES_MAX = 8;

const actionOf = (n: NodeInfo) => (n.mode === "node_active" ? drain(n) : activate(n));
const serviceOf = (c: Container) => `${c.tenant && `Tenant ${c.tenant}: `}${c.app} / ${c.service}`;

function ServiceLink({ of: c }: { of: Container }) {
  const page = href(["apps", c.app]);
  return (
    <a href={page} onClick={c.tenant ? () => actFor(c.tenant, page) : undefined}>
      {serviceOf(c)}
    </a>
  );
}

export function WhyNode({ node: n }: { node: Node }) {
  const lines = [...problemLines(n.problems ?? []), ...n.stays, ...n.notes];
  if (!lines.length) return null;
  const status = ofNode(n);
  return (
    <Sentences tone={isUnhealthy(status) ? status.tone : "idle"} lines={lines.slice(0, 8)}>
      {isUnhealthy(status) && n.mode !== "node_draining" && <ActionButton action={drain(n)} first />}
    </Sentences>
  );
}

function Meter({ what, taken, of, words }: { what: string; taken: number; of: number; words(n: number): string }) {
  return (
    <div class="rollout">
      <small>
        <span class="muted">{what}</span> {words(taken)} of {words(of)}
      </small>
      <Bar whole={Math.max(of, taken)} parts={[[taken > 0.9 * of ? "warn" : "busy", taken]]} />
    </div>
  );
}

const cpus = (millis: number) => number(Math.round(millis / 10) / 100);

function Usage({ node: n }: { node: NodeInfo }) {
  const { inventory: has, disk } = n;
  if (!has) return null;
  return (
    <div class="meters">
      {n.connected && n.memory_used_bytes > 0 && (
        <>
          <Meter what="CPUs used" taken={(n.cpu_permille * has.cpu_millis) / 1000} of={has.cpu_millis} words={cpus} />
          <Meter what="Memory used" taken={n.memory_used_bytes} of={has.memory_bytes} words={bytes} />
        </>
      )}
      <Meter what="CPUs reserved" taken={n.cpu_reserved_millis} of={has.cpu_millis} words={cpus} />
      <Meter what="Memory reserved" taken={n.memory_reserved_bytes} of={has.memory_bytes} words={bytes} />
      {disk && <Meter what="Disk used" taken={disk.bytes - disk.free_bytes} of={disk.bytes} words={bytes} />}
    </div>
  );
}

function NodeCard({ node: n, containers }: { node: NodeInfo; containers: Container[] }) {
  const ill = (some: Container[]) => +some.some((c) => isUnhealthy(ofContainer(c)));
  const services = [...groupBy(containers, serviceOf)].sort(([, a], [, b]) => ill(b) - ill(a));
  const more = services.length - SERVICES_MAX;
  return (
    <article class="card node">
      <header>
        <h2>
          <a href={href(["nodes", n.name])}>{n.name}</a> <State of={ofNode(n)} />
        </h2>
        {(!isUnhealthy(ofNode(n)) || n.mode !== "node_active") && <ActionButton action={actionOf(n)} />}
      </header>
      <p class="muted">
        {[count(containers.length, "container"), n.scheduler && `scheduler (${n.scheduler})`]
          .filter(Boolean)
          .join(" · ")}
      </p>
      <Usage node={n} />
      <WhyNode node={n} />
      <ul>
        {services.slice(0, SERVICES_MAX).map(([name, own]) => (
          <li key={name}>
            {own[0] && <ServiceLink of={own[0]} />}
            <Tiles containers={own} most={30} />
          </li>
        ))}
        {more > 0 && (
          <li>
            <a href={href(["nodes", n.name])}>and {count(more, "more service")}</a>
          </li>
        )}
      </ul>
    </article>
  );
}

export function Nodes({ cluster }: { cluster: Cluster }) {
  const [search] = useQuery("q");
  const [most, setMost] = useState(NODES_AT_ONCE);
  const found = useMemo(() => {
    const matches = matcher(search);
    const live = [...cluster.containers, ...cluster.tenantContainers].filter(
      (c) => !hasEnded(c) && matches(`${c.node} ${c.tenant} ${c.name}`),
    );
    const on = groupBy(live, ({ node }) => node);
    return cluster.nodes
      .filter(({ name }) => on.has(name) || matches(name))
      .sort((a, b) => +isUnhealthy(ofNode(b)) - +isUnhealthy(ofNode(a)))
      .map((node) => ({ node, containers: on.get(node.name) ?? [] }));
  }, [cluster.nodes, cluster.containers, cluster.tenantContainers, search]);
  return (
    <>
      <Head title="Nodes" />
      <div class="tools">
        <Search what="nodes and containers" />
        <span class="muted total">{count(found.length, "node")}</span>
      </div>
      <div class="map">
        {found.slice(0, most).map((one) => (
          <NodeCard key={one.node.name} {...one} />
        ))}
      </div>
      {!found.length && <Empty>No node matches.</Empty>}
      {found.length > most && (
        <button type="button" class="button" onClick={() => setMost(most + NODES_AT_ONCE)}>
          Show more ({number(found.length - most)} remaining)
        </button>
      )}
    </>
  );
}

export function OneNode({ cluster, name }: { cluster: Cluster; name: string }) {
  const containers = useMemo(() => cluster.containers.filter(({ node }) => node === name), [cluster.containers, name]);
  const n = cluster.nodes.find((one) => one.name === name);
  if (!n) return <Missing what={`node ${name}`} />;
  const has = n.inventory;
  const ofTenants = groupBy(
    cluster.tenantContainers.filter(({ node }) => node === name),
    serviceOf,
  );
  return (
    <>
      <Head title={name} above={[["Nodes", "#/nodes"]]} state={ofNode(n)}>
        <ActionButton action={actionOf(n)} />
      </Head>
      <WhyNode node={n} />
      <Charts of={{ by: "nodes", node: name }} />
      <div class="card">
        <Facts
          facts={[
            ["Hardware", has && `${count(has.cpu_millis / 1000, "CPU")}, ${bytes(has.memory_bytes)}, ${has.arch}`],
            ["Software", has && `Orlop ${has.version}, Linux ${has.kernel}`],
            ["Scheduler", n.scheduler],
            ["Network", n.network],
            ["Labels", n.labels.map(({ key, value }) => `${key}=${value}`).join(", ")],
          ]}
        />
      </div>
      <h2>Containers</h2>
      <ContainerList containers={containers} />
      {ofTenants.size > 0 && (
        <>
          <h2>Containers of tenants</h2>
          <div class="card node">
            <ul>
              {[...ofTenants].map(([key, own]) => (
                <li key={key}>
                  {own[0] && <ServiceLink of={own[0]} />}
                  <Tiles containers={own} most={30} />
                </li>
              ))}
            </ul>
          </div>
        </>
      )}
    </>
  );
}
