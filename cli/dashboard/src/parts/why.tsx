// SPDX-License-Identifier: Apache-2.0
// The output of `orlop why`, with buttons for the remedies.
import type { ComponentChildren } from "preact";
import { call } from "../link/api";
import type { Problem, WhyLog } from "../link/messages";
import { useRepeated } from "../link/poll";
import { read } from "../link/stream";
import type { Cluster, Service } from "../model/cluster";
import { count } from "../model/format";
import { printable } from "../model/lines";
import { href } from "../model/location";
import { ofService, remedies, type Tone } from "../model/status";
import { ActionButton } from "./action";
import { restart, scale } from "./actions";
import { rollback } from "./rollback";

const LINES_MAX = 8;
const LATE_MS = 50; // as in cli/output/exit_logs.c

/** The last thing that it printed before it ended; "" when its node does not tell soon. */
async function lastWords({ app, task, ended_unix_ms }: WhyLog) {
  let words = "";
  await read("logs", { app, services: [task], tail: 20 }, AbortSignal.timeout(2000), ({ lines }) => {
    const last = lines.findLast((line) => line.text.trim() && line.time_unix_ns / 1e6 <= ended_unix_ms + LATE_MS);
    if (last) words = printable(last.text).trim().slice(0, 300);
  }).catch(() => {});
  return words;
}

async function explain(app: string, subject: string, signal: AbortSignal) {
  const { lines, logs } = await call("why", { app, subject }, signal);
  const shown = lines.slice(0, LINES_MAX);
  for (const log of logs.filter(({ line }) => line < shown.length).slice(0, 3)) {
    const words = await lastWords(log);
    if (words) shown[log.line] += `: "${words}"`;
  }
  return lines.length > shown.length ? [...shown, `and ${count(lines.length - shown.length, "more line")}`] : shown;
}

interface Said {
  tone: Tone;
  children?: ComponentChildren;
}

export function Sentences({ tone, lines, children }: Said & { lines: string[] }) {
  return (
    <div class={`why ${tone}`}>
      <ul>
        {lines.map((line, i) => (
          <li key={i}>{line.split("`").map((part, k) => (k % 2 ? <code key={k}>{part}</code> : part))}</li>
        ))}
      </ul>
      <div class="buttons">{children}</div>
    </div>
  );
}

/** BRIEF stands there until the answer does. It is asked for again when NEWS changes. */
export function Why(props: Said & { app: string; subject: string; brief: string; news: string }) {
  const { app, subject, brief, news } = props;
  const { answer, error } = useRepeated(`${app}/${subject}`, (signal) => explain(app, subject, signal), 10_000, news);
  const lines = error ? [brief, `Cannot load details: ${error}`] : (answer ?? [brief]);
  return <Sentences {...props} lines={lines.filter(Boolean)} />;
}

export const problemLines = (problems: Problem[]) => problems.flatMap((p) => [p.text, `Remedy: ${p.remedy}`]);

export function ServiceButtons({ service: s, cluster }: { service: Service; cluster: Cluster }) {
  const app = cluster.apps.find(({ name }) => name === s.app);
  const containers = cluster.containers.filter((c) => c.app === s.app && c.service === s.service);
  const actions = { rollback: rollback(s.app, s), restart: restart(s.app, s.service), scale: scale(s) };
  return (
    <>
      {app &&
        remedies(s, app, containers).map((name, i) => <ActionButton key={name} action={actions[name]} first={!i} />)}
      <a class="button" href={href(["apps", s.app, "logs"], { service: s.service })}>
        View logs
      </a>
    </>
  );
}

export function WhyService({ service: s, cluster }: { service: Service; cluster: Cluster }) {
  const brief = s.update_text || s.detail || s.notes.join("; ");
  const news = JSON.stringify({ ...s, problems: s.problems?.map(({ code }) => code) });
  return (
    <Why app={s.app} subject={s.service} tone={ofService(s).tone} brief={brief} news={news}>
      <ServiceButtons service={s} cluster={cluster} />
    </Why>
  );
}
