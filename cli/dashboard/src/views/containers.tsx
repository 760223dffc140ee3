// SPDX-License-Identifier: Apache-2.0
import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import type { Cluster, Container } from "../model/cluster";
import { ago, span } from "../model/format";
import { href, useQuery } from "../model/location";
import { hasEnded, isUnhealthy, ofContainer } from "../model/status";
import { Choice, Head, State } from "../parts/basics";
import { type Column, Table } from "../parts/table";

export function statusOf(c: Container) {
  if (hasEnded(c)) return c.ended_unix_ms ? `exited ${ago(c.ended_unix_ms)}` : "";
  return c.state === "running" && !c.unknown ? `up ${span(Date.now() - c.started_unix_ms)}` : "";
}

const COLUMNS: Column<Container>[] = [
  {
    name: "Container",
    look: "quarter",
    text: (c) => c.name,
    cell: (c) => <a href={href(["containers", c.name], { task: c.task })}>{c.name}</a>,
  },
  { name: "State", width: 8, text: (c) => ofContainer(c).word, cell: (c) => <State of={ofContainer(c)} /> },
  { name: "Status", look: "muted wide", text: (c) => c.trouble || statusOf(c), order: (c) => -c.started_unix_ms },
  { name: "Node", width: 8, look: "wider", text: (c) => c.node },
  { name: "Revision", width: 6, look: "right wider", text: (c) => String(c.revision) },
  { name: "Restarts", width: 6, look: "right wide", text: (c) => String(c.restarts) },
];

const FILTERS: Record<string, (c: Container) => boolean> = {
  Running: (c) => c.state === "running" && !c.unknown,
  Unhealthy: (c) => isUnhealthy(ofContainer(c)),
  Exited: hasEnded,
};

export function ContainerList({ containers, children }: { containers: Container[]; children?: ComponentChildren }) {
  const [only] = useQuery("only");
  const filter = Object.hasOwn(FILTERS, only) ? FILTERS[only] : undefined;
  const rows = useMemo(() => (filter ? containers.filter(filter) : containers), [containers, filter]);
  const states = Object.keys(FILTERS).map((name): [string, string] => [name, name]);
  return (
    <Table what="containers" rows={rows} columns={COLUMNS} keyOf={({ task }) => task} none="No containers.">
      {children}
      <Choice name="only" label="State" options={[["", "All states"], ...states]} />
    </Table>
  );
}

export function Containers({ cluster }: { cluster: Cluster }) {
  return (
    <>
      <Head title="Containers" />
      <ContainerList containers={cluster.containers} />
    </>
  );
}
