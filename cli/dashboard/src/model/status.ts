// SPDX-License-Identifier: Apache-2.0
// Pure functions that derive an object's status label, colour and remedies.
import type { AppSummary, Problem, StandbyStatus } from "../link/messages";
import type { Container, Node, Service } from "./cluster";
import { span } from "./format";

export type Tone = "good" | "busy" | "warn" | "bad" | "idle";
export interface Status {
  tone: Tone;
  word: string;
}
export type Remedy = "rollback" | "restart" | "scale";

const is = (tone: Tone, word: string): Status => ({ tone, word });
export const NOT_DEPLOYED = is("idle", "not deployed");
export const isUnhealthy = ({ tone }: Status) => tone === "bad" || tone === "warn";
export const hasEnded = (c: Container) => ["complete", "failed", "shutdown", "rejected", "orphaned"].includes(c.state);

function ofEnded(c: Container) {
  if (c.stopped || c.state === "shutdown") return is("idle", "stopped");
  if (c.state === "complete") return is("idle", "completed");
  return is(c.resolved ? "idle" : "bad", c.exit_known ? `exited (${c.exit_code})` : c.state);
}

export function ofContainer(c: Container): Status {
  if (hasEnded(c)) return ofEnded(c);
  if (c.unknown) return is("warn", "unknown");
  if (c.state === "pending") return is("warn", "waiting");
  if (c.state !== "running")
    return c.restarts && c.state !== "stopping" ? is("bad", "restarting") : is("busy", c.state);
  if (c.paused) return is("idle", "paused");
  if (c.health === "health_unhealthy") return is("bad", "unhealthy");
  if (c.health === "health_starting") return is("busy", "starting");
  return is(c.trouble ? "warn" : "good", c.health === "health_healthy" ? "healthy" : "running");
}

/** The word comes from the code, so the page needs no change for a new kind of problem. */
export const ofProblem = ({ code, severity }: Problem) =>
  is(severity === "critical" ? "bad" : "warn", code.replace(/^(node|service)\./, "").replace(/[._]/g, " "));

export function ofService(s: Service): Status {
  if (s.problems?.[0]) return ofProblem(s.problems[0]);
  if (s.update === "update_rolling") return is("busy", "updating");
  if (!s.settled) return is("busy", s.ready < s.replicas ? "starting" : "changing");
  if (s.notes.length) return is("warn", "running");
  if (s.running) return is("good", "running");
  if (s.schedule) return is("idle", "scheduled");
  return is("idle", s.oneshot_done || s.ended ? "completed" : "stopped");
}

const APP_TONES: Record<string, Tone> = { running: "good", degraded: "bad", deploying: "busy", removing: "busy" };

export function ofApp(app: AppSummary, services: Service[]): Status {
  const problems = services.flatMap((s) => s.problems ?? []);
  if (problems.length) return is(problems.some((p) => p.severity === "critical") ? "bad" : "warn", "needs attention");
  return is(APP_TONES[app.state] ?? "idle", app.state);
}

export function ofNode(n: Node): Status {
  if (n.problems?.[0]) return ofProblem(n.problems[0]);
  if (n.state === "down") return is("bad", "down");
  if (n.state !== "up") return is("busy", n.state);
  if (!n.connected) return is("warn", "unknown");
  if (n.mode === "node_draining") return n.tasks ? is("busy", "draining") : is("idle", "drained");
  return n.mode === "node_cordoned" ? is("idle", "cordoned") : is("good", "up");
}

const SUMMARY = [
  is("good", "healthy"),
  is("busy", "in progress"),
  is("warn", "degraded"),
  is("warn", "unknown"),
  is("bad", "failed"),
  is("idle", "stopped"),
];

/** The counts for "5 healthy · 1 unknown · 3 failed · 4 stopped". */
export function summarize(statuses: Status[]) {
  const alike = (a: Status, b: Status) => a.tone === b.tone && (a.word === "unknown") === (b.word === "unknown");
  return SUMMARY.map((part) => ({ ...part, n: statuses.filter((v) => alike(v, part)).length })).filter(({ n }) => n);
}

/** The likeliest first. What is blocked is mended at the service that it waits for. */
export function remedies(s: Service, app: AppSummary, containers: Container[]): Remedy[] {
  if (s.problems?.length && s.problems.every(({ cause }) => cause)) return []; // the remedy is that of the cause
  if (s.good_revision) return ["rollback"];
  if (!s.failed || s.blocked) return [];
  const first = containers.some((c) => c.state === "pending") ? "scale" : "restart";
  return app.revision > 1 ? [first, "rollback"] : [first];
}

export const ofStandby = ({ state }: StandbyStatus) =>
  is(state === "ready" ? "good" : state === "copying" ? "busy" : "warn", state);

export function lagOf({ lag_known, lag_ms }: StandbyStatus) {
  if (!lag_known) return "unknown";
  return lag_ms < 600_000 ? `${Math.ceil(lag_ms / 1000)} s` : span(lag_ms);
}

const SOURCE_TONES: Record<string, Tone> = {
  current: "good",
  deployed: "good",
  checking: "busy",
  deploying: "busy",
  running: "busy",
  waiting: "busy",
  "rolling-out": "busy",
  degraded: "bad",
  changed: "warn",
  "old-image": "warn",
  rejected: "bad",
  failed: "bad",
  "rollout-failed": "bad",
  stale: "warn",
};

/** For the state of a source, or the result of one of its runs. */
export const ofSource = (word: string) => is(SOURCE_TONES[word] ?? "idle", word);
