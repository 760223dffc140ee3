// SPDX-License-Identifier: Apache-2.0
// How a thing is, in a word and a tone, and what would mend it. Decisions alone: nothing here draws or asks.
import type { AppSummary, NodeInfo } from "../link/messages";
import type { Container, Service } from "./cluster";

export type Tone = "good" | "busy" | "warn" | "bad" | "idle";
export interface Verdict {
  tone: Tone;
  word: string;
}
export type Remedy = "rollback" | "restart" | "scale";

const is = (tone: Tone, word: string): Verdict => ({ tone, word });
export const isUnwell = ({ tone }: Verdict) => tone === "bad" || tone === "warn";
export const hasEnded = (c: Container) => ["complete", "failed", "shutdown", "rejected", "orphaned"].includes(c.state);

function ofEnded(c: Container) {
  if (c.stopped || c.state === "shutdown") return is("idle", "stopped");
  if (c.state === "complete") return is("idle", "completed");
  return is("bad", c.exit_known ? `exited (${c.exit_code})` : c.state);
}

export function ofContainer(c: Container): Verdict {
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

export function ofService(s: Service): Verdict {
  if (s.update === "update_paused") return is("bad", "update paused");
  if (s.failed) return is("bad", s.blocked ? "blocked" : "failing");
  if (s.stranded) return is("warn", "node lost");
  if (s.update === "update_rolling_back") return is("warn", "rolling back");
  if (s.update === "update_rolled_back") return is("warn", "rolled back");
  if (s.update === "update_rolling") return is("busy", "updating");
  if (!s.settled) return is("busy", s.ready < s.replicas ? "starting" : "changing");
  if (s.notes.length) return is("warn", "running");
  if (s.running) return is("good", "running");
  if (s.schedule) return is("idle", "scheduled");
  return is("idle", s.oneshot_done || s.ended ? "completed" : "stopped");
}

const APP_TONES: Record<string, Tone> = { running: "good", degraded: "bad", deploying: "busy", removing: "busy" };

/** An app whose update has failed still runs, but is not as it was written. */
export function ofApp(app: AppSummary, services: Service[]): Verdict {
  const goesOn = app.state === "running" || app.state === "deploying";
  if (goesOn && services.some((s) => isUnwell(ofService(s)))) return is("warn", "needs attention");
  return is(APP_TONES[app.state] ?? "idle", app.state);
}

export function ofNode(n: NodeInfo): Verdict {
  if (n.state === "down") return is("bad", "down");
  if (n.state !== "up") return is("busy", n.state);
  if (!n.connected) return is("warn", "silent");
  if (n.mode === "node_draining") return n.tasks ? is("busy", "draining") : is("idle", "drained");
  return n.mode === "node_cordoned" ? is("idle", "cordoned") : is("good", "up");
}

/** The likeliest first. What is blocked is mended at the service that it waits for. */
export function remedies(s: Service, app: AppSummary, containers: Container[]): Remedy[] {
  if (s.good_revision) return ["rollback"];
  if (!s.failed || s.blocked) return [];
  const first = containers.some((c) => c.state === "pending") ? "scale" : "restart";
  return app.revision > 1 ? [first, "rollback"] : [first];
}
