// SPDX-License-Identifier: Apache-2.0
// The layout after login, and the selection of a view by URL.
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from "preact/hooks";
import { useAnswer } from "../link/poll";
import { mayDeploy, me, previews, seesNodes } from "../link/session";
import { cluster, followCluster, lost } from "../model/cluster";
import { moment, sentence } from "../model/format";
import { place } from "../model/location";
import { useValue } from "../model/value";
import { Actions, forgetQuestion } from "../parts/action";
import { Empty, Failure } from "../parts/basics";
import { App } from "./app";
import { Apps } from "./apps";
import { Audit } from "./audit";
import { Backups } from "./backups";
import { CommandLine } from "./commandline";
import { OneContainer } from "./container";
import { Containers } from "./containers";
import { Deploy, dropProject, forgetDraft } from "./deploy";
import { Events } from "./events";
import { AllLogs } from "./logs";
import { Manual } from "./manual";
import { Missing } from "./missing";
import { Nodes, OneNode } from "./nodes";
import { AllPreviews } from "./previews";
import { Images, Secrets, Volumes } from "./resources";
import { Sandboxes } from "./sandboxes";
import { isOffered, Sidebar } from "./sidebar";
import { OneSource } from "./source";
import { Sources } from "./sources";
import { Users } from "./users";

const PLAIN = new Map(
  Object.entries({
    events: Events,
    images: Images,
    volumes: Volumes,
    backups: Backups,
    sandboxes: Sandboxes,
    secrets: Secrets,
    users: Users,
    audit: Audit,
    deploy: Deploy,
    logs: AllLogs,
    previews: AllPreviews,
    cli: CommandLine,
  }),
);
const AGES_MS = 20_000; // "5 min ago" goes on when nothing else happens

function View({ path: [kind = "apps", ...rest] }: { path: string[] }) {
  const all = useValue(cluster);
  const old = useValue(lost);
  useValue(previews); // the rights depend on them
  const [error] = useErrorBoundary((caught) => console.error(caught));
  const [name, tab] = rest;
  const Plain = PLAIN.get(kind);
  if (error) return <Failure error={`cannot display this page: ${error}`} />;
  if (!isOffered(kind)) return <Missing what="such page for your role" />;
  if (kind === "manual") return <Manual name={rest.join("/") || "dashboard"} />;
  if (kind === "sources") return name ? <OneSource app={name} /> : <Sources />;
  if (Plain) return <Plain />;
  if (!all) return old ? null : <Empty>Loading…</Empty>;
  if (kind === "apps") return name ? <App cluster={all} name={name} tab={tab ?? "services"} /> : <Apps cluster={all} />;
  if (kind === "nodes") return name ? <OneNode cluster={all} name={name} /> : <Nodes cluster={all} />;
  if (kind !== "containers") return <Missing what="such page" />;
  return name ? <OneContainer cluster={all} name={name} tab={tab ?? "details"} /> : <Containers cluster={all} />;
}

function onKey(event: KeyboardEvent) {
  const typing = (event.target as Element).closest("input, textarea, select, dialog");
  const search = document.querySelector<HTMLInputElement>("input[type=search]");
  if (event.key !== "/" || event.ctrlKey || event.metaKey || typing || !search) return;
  event.preventDefault();
  search.focus();
}

function onDrag(event: DragEvent) {
  if (!mayDeploy() || !event.dataTransfer?.types.includes("Files")) return;
  event.preventDefault();
  document.body.classList.toggle("dropping", event.type === "dragover");
  if (event.type === "drop") dropProject(event.dataTransfer);
}

function useWholePage() {
  const [, setNow] = useState(0);
  useLayoutEffect(() => {
    const over = new AbortController();
    const stop = followCluster();
    const ages = setInterval(() => setNow(Date.now()), AGES_MS);
    addEventListener("keydown", onKey, { signal: over.signal });
    for (const kind of ["dragover", "dragleave", "drop"] as const)
      addEventListener(kind, onDrag, { signal: over.signal });
    return () => {
      stop();
      clearInterval(ages);
      over.abort();
      forgetDraft();
      forgetQuestion();
    };
  }, []);
}

/** Keeps `previews` current. A new preview is also a new app, so a slow poll is enough between those. */
function PreviewPoller() {
  const names = useValue(cluster)?.apps.map(({ name }) => name);
  const { answer } = useAnswer("preview-list", {}, 60_000, names?.join());
  useLayoutEffect(() => previews.set(answer?.previews ?? []), [answer]);
  return null;
}

export function Frame() {
  const { path } = useValue(place);
  const old = useValue(lost);
  const who = useValue(me);
  const { answer } = useAnswer("whoami", {}, Number.POSITIVE_INFINITY, String(!old));
  const main = useRef<HTMLElement>(null);
  const subject = path.slice(0, 2).join("/");
  const first = useRef(subject);
  useWholePage();
  useLayoutEffect(() => me.set(answer), [answer]);
  useEffect(() => {
    // As after a link to another document: a screen reader begins with what is new.
    if (first.current !== subject) main.current?.focus({ preventScroll: true });
    first.current = "?";
  }, [subject]);
  useLayoutEffect(() => scrollTo(0, 0), [subject]);
  return (
    <div class="frame">
      <button type="button" class="button skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <Sidebar />
      <main ref={main} tabIndex={-1} class={old && "old"}>
        <div class="lost" role="alert">
          {old && (
            <p class="notice warn">
              <b>Not live. {cluster.get() && `Showing stale data from ${moment(old.since)}.`}</b> {sentence(old.why)}{" "}
              Reconnecting…
            </p>
          )}
        </div>
        <div class="view">{who && <View key={subject} path={path} />}</div>
      </main>
      <Actions />
      {who && seesNodes() && <PreviewPoller />}
    </div>
  );
}
