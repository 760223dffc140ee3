// SPDX-License-Identifier: Apache-2.0
// One container: its metrics, configuration, logs and terminal.
import { useAnswer } from "../link/poll";
import { mayOperate, seesNodes } from "../link/session";
import type { Cluster, Container } from "../model/cluster";
import { moment, port } from "../model/format";
import { href, useQuery } from "../model/location";
import { hasEnded, isUnhealthy, ofContainer } from "../model/status";
import { ActionButton } from "../parts/action";
import { restart, scale, start, stop, unpause } from "../parts/actions";
import { Facts, Failure, Head, Tabs } from "../parts/basics";
import { Charts } from "../parts/charts";
import { Logs } from "../parts/logs";
import { rollback } from "../parts/rollback";
import { Terminal } from "../parts/terminal";
import { Why } from "../parts/why";
import { statusOf } from "./containers";
import { Missing } from "./missing";

function Details({ c }: { c: Container }) {
  const { answer, error } = useAnswer("task-inspect", { task: c.task }, 60_000, c.state);
  const info = answer?.info;
  const mono = (lines: (string | undefined)[] = []) => lines.some(Boolean) && <code>{lines.join("\n")}</code>;
  return (
    <>
      <Failure error={error} old={answer} />
      <div class="card">
        <Facts
          facts={[
            ["Image", mono([info?.image])],
            ["Command", mono([info?.command])],
            [
              "Node",
              seesNodes() && c.node ? (
                <a key="node" href={href(["nodes", c.node])}>
                  {c.node}
                </a>
              ) : (
                c.node
              ),
            ],
            ["Revision", `${c.revision}${c.current ? "" : ", to be replaced"}`],
            ["Started", c.started_unix_ms > 0 && moment(c.started_unix_ms)],
            ["Restarts", String(c.restarts)],
            ["Addresses", mono(info?.addresses.map(({ address }) => address))],
            ["Ports", mono(info?.ports.filter(({ slot }) => !slot || slot === c.slot).map(port))],
            ["Mounts", mono(answer?.spec?.mounts.map((m) => `${m.source || m.kind} → ${m.target}`))],
            ["Labels", mono(info?.labels.map(({ key, value }) => `${key}=${value}`))],
            ["ID", mono([info?.container.slice(0, 12)])],
          ]}
        />
      </div>
    </>
  );
}

function Trouble({ c, cluster }: { c: Container; cluster: Cluster }) {
  const service = cluster.services.find((s) => s.app === c.app && s.service === c.service);
  const again = (hasEnded(c) ? start : restart)(c.app, c.name);
  const waiting = c.state === "pending";
  const action = service?.good_revision ? rollback(c.app, service) : waiting ? service && scale(service) : again;
  return (
    <Why app={c.app} subject={c.task} tone={ofContainer(c).tone} brief={c.trouble} news={JSON.stringify(c)}>
      {action && !c.unknown && <ActionButton action={action} first />}
    </Why>
  );
}

export function OneContainer({ cluster, name, tab }: { cluster: Cluster; name: string; tab: string }) {
  // During an update two have the name. When the one that was meant is gone, its successor is shown.
  const [task] = useQuery("task");
  const named = cluster.containers.filter((one) => one.name === name);
  const c = named.find((one) => one.task === task) ?? named.findLast((one) => !hasEnded(one)) ?? named.at(-1);
  if (!c) return <Missing what={`container ${name}`} />;
  const to = (...part: string[]) => href(["containers", name, ...part], { task });
  const tabs: [string, string][] = [
    ["Details", to()],
    ["Logs", to("logs")],
    ["Terminal", to("terminal")],
  ];
  const above: [string, string][] = [
    ["Apps", "#/"],
    [c.app, href(["apps", c.app])],
  ];
  return (
    <>
      <Head title={name} above={above} state={ofContainer(c)} note={statusOf(c)}>
        {c.paused && <ActionButton action={unpause(c.app, name)} />}
        {!hasEnded(c) && <ActionButton action={restart(c.app, name)} />}
        <ActionButton action={(hasEnded(c) ? start : stop)(c.app, name)} />
      </Head>
      {isUnhealthy(ofContainer(c)) && <Trouble c={c} cluster={cluster} />}
      <Tabs now={tab} tabs={mayOperate(c.app) ? tabs : tabs.slice(0, 2)} />
      {tab === "details" && (
        <>
          {!c.oneoff && <Charts of={{ app: c.app, service: c.service, slot: c.slot }} />}
          <Details c={c} />
        </>
      )}
      {tab === "logs" && <Logs app={c.app} of={c.task} containers={1} />}
      {tab === "terminal" && mayOperate(c.app) && <Terminal task={c.task} />}
    </>
  );
}
