// SPDX-License-Identifier: Apache-2.0
// One app: its services with their rollouts, and its containers, logs, revisions, job runs and events.
import type { Preview } from "../link/messages";
import { useAnswer } from "../link/poll";
import { me, previews, seesNodes } from "../link/session";
import { type Cluster, type Container, groupBy, type Service } from "../model/cluster";
import { ago, number, port, sentence } from "../model/format";
import { href, useQuery } from "../model/location";
import { ownApps } from "../model/rights";
import { hasEnded, isUnhealthy, NOT_DEPLOYED, ofApp, ofContainer, ofService } from "../model/status";
import { ActionButton } from "../parts/action";
import { remove, restart, runJob, scale, start, stop } from "../parts/actions";
import { Bar, Choice, Head, State, Tabs } from "../parts/basics";
import { Canaries } from "../parts/canaries";
import { Charts } from "../parts/charts";
import { Logs } from "../parts/logs";
import { PromoteButton } from "../parts/promote";
import { rollback } from "../parts/rollback";
import { Routes } from "../parts/routes";
import { addSource } from "../parts/sourceform";
import { Standbys } from "../parts/standbys";
import { Tiles } from "../parts/tiles";
import { WhyService } from "../parts/why";
import { ContainerList } from "./containers";
import { EventList } from "./events";
import { Jobs } from "./jobs";
import { Missing } from "./missing";
import { closePreview, expiryOf, Previews } from "./previews";
import { Revisions } from "./revisions";
import { Variables } from "./variables";

function Rollout({ service: s }: { service: Service }) {
  const parts: [string, number][] = [
    ["good", s.ready],
    ["busy", s.older_ready],
    ["idle", s.ended],
  ];
  const older = s.outdated ? `, ${number(s.older_ready)} outdated still serving` : "";
  return (
    <div class="rollout">
      <span>{s.schedule ? sentence(s.schedule) : `${number(s.ready)} of ${number(s.replicas)} ready${older}`}</span>
      {!s.schedule && <Bar whole={Math.max(s.replicas, s.ready + s.older_ready)} parts={parts} />}
    </div>
  );
}

function ServiceRow({ s, containers, cluster }: { s: Service; containers: Container[]; cluster: Cluster }) {
  const status = ofService(s);
  const stopped = containers.some((c) => c.stopped) || (containers.length > 0 && containers.every(hasEnded));
  const waits = !s.settled && containers.some((c) => isUnhealthy(ofContainer(c)));
  return (
    <article aria-label={s.service}>
      <div class="service">
        <div>
          <h3>
            <a href={href(["apps", s.app, "containers"], { service: s.service })}>{s.service}</a> <State of={status} />
          </h3>
          <p class="muted mono">
            {[s.image, ...s.ports.slice(0, 4).map(port)].join("  ·  ")}
            {s.ports.length > 4 && " …"}
          </p>
        </div>
        <Rollout service={s} />
        <Tiles containers={containers} />
        <div class="buttons">
          {s.schedule ? <ActionButton action={runJob(s)} /> : <ActionButton action={scale(s)} />}
          {!s.schedule && <ActionButton action={(stopped ? start : restart)(s.app, s.service)} />}
        </div>
      </div>
      {isUnhealthy(status) || waits ? (
        <WhyService service={s} cluster={cluster} />
      ) : (
        s.detail && <p class="muted">{s.detail}</p>
      )}
    </article>
  );
}

function SourceButtons({ app, offersAdd }: { app: string; offersAdd?: boolean }) {
  const sources = useAnswer("source-list", {}, 30_000).answer?.sources;
  if (!sources) return null;
  if (!sources.some((source) => source.app === app))
    return offersAdd ? <ActionButton action={addSource(app)} first /> : null;
  return (
    <>
      <a class="button" href={href(["sources", app])}>
        View source
      </a>
      <PromoteButton app={app} sources={sources} />
    </>
  );
}

function PreviewNote({ preview }: { preview: Preview }) {
  return (
    <p class="muted">
      A preview of <a href={href(["apps", preview.original, "previews"])}>{preview.original}</a>, {expiryOf(preview)}.
    </p>
  );
}

/** A developer's app or a preview that has no revision yet. */
function Undeployed({ name, preview }: { name: string; preview?: Preview }) {
  return (
    <>
      <Head title={name} above={[["Apps", "#/"]]} state={NOT_DEPLOYED}>
        <SourceButtons app={name} offersAdd={!preview} />
      </Head>
      {preview ? (
        <PreviewNote preview={preview} />
      ) : (
        <p>
          Deploy it from a Git source, or <a href="#/deploy">from a Compose file</a>.
        </p>
      )}
      <h2>Variables</h2>
      <Variables app={name} />
    </>
  );
}

export function App({ cluster, name, tab }: { cluster: Cluster; name: string; tab: string }) {
  const [only] = useQuery("service");
  const app = cluster.apps.find((one) => one.name === name);
  const preview = previews.get().find((one) => one.app === name);
  if (!app && (preview || ownApps(me.get()).includes(name))) return <Undeployed name={name} preview={preview} />;
  if (!app) return <Missing what={`app ${name}`} />;
  const services = cluster.services.filter((s) => s.app === name);
  const containers = cluster.containers.filter((c) => c.app === name && (!only || c.service === only));
  const ofServices = groupBy(containers, ({ service }) => service);
  const to = (part: string) => href(["apps", name, part], { service: only });
  const names = services.map(({ service }): [string, string] => [service, service]);
  if (only && !services.some(({ service }) => service === only)) names.push([only, only]); // a job's run
  const tabIf = (shown: boolean, text: string): [string, string][] =>
    shown ? [[text, href(["apps", name, text.toLowerCase()])]] : [];
  const news = [app.revision, ...services.map(({ ready }) => ready)].join();
  const choice = <Choice name="service" label="Service" options={[["", "All services"], ...names]} />;
  return (
    <>
      <Head
        title={name}
        above={[["Apps", "#/"]]}
        state={ofApp(app, services)}
        note={`revision ${app.serving_revision || app.revision}, ${ago(app.updated_unix_ms)}`}
      >
        {seesNodes() && <SourceButtons app={name} />}
        {app.revision > (preview ? 2 : 1) && <ActionButton action={rollback(name)} />}
        <ActionButton action={app.state === "stopped" ? start(name) : stop(name)} />
        <ActionButton action={preview ? closePreview(preview) : remove(name)} />
      </Head>
      {preview && <PreviewNote preview={preview} />}
      <Tabs
        now={tab}
        tabs={[
          ["Services", href(["apps", name])],
          ["Containers", to("containers")],
          ["Logs", to("logs")],
          ["Revisions", href(["apps", name, "revisions"])],
          ["Variables", href(["apps", name, "variables"])],
          ...tabIf(seesNodes() && !preview, "Previews"),
          ...tabIf(
            services.some((s) => s.schedule),
            "Jobs",
          ),
          ["Events", href(["apps", name, "events"])],
        ]}
      />
      {tab === "services" && (
        <>
          <h2 class="unseen">Services</h2>
          <div class="card stack">
            {services.map((s) => (
              <ServiceRow key={s.service} s={s} containers={ofServices.get(s.service) ?? []} cluster={cluster} />
            ))}
          </div>
          {services.some((s) => !s.settled) && <Canaries app={name} news={news} />}
          {services.some((s) => s.standby) && <Standbys app={name} news={news} />}
          <Routes app={name} news={news} />
          <section aria-labelledby="usage">
            <h2 id="usage">Resource usage</h2>
            <Charts of={{ app: name }} />
          </section>
        </>
      )}
      {tab === "containers" && (
        <>
          <Charts of={{ app: name, service: only }} />
          <ContainerList containers={containers}>{choice}</ContainerList>
        </>
      )}
      {tab === "logs" && (
        <Logs app={name} of={only} containers={containers.length}>
          {choice}
        </Logs>
      )}
      {tab === "revisions" && <Revisions app={name} current={app.revision} />}
      {tab === "variables" && <Variables app={name} />}
      {tab === "previews" && <Previews app={name} />}
      {tab === "jobs" && <Jobs app={name} />}
      {tab === "events" && <EventList app={name} />}
    </>
  );
}
