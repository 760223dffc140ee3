// SPDX-License-Identifier: Apache-2.0
// Pure functions for revisions, their traffic, and log searches.
import type { Commit, LogsRequest, RequestCounts, RevisionInfo, RouteStatsList, SourceRun } from "../link/messages";
import { count, number } from "./format";
import type { Status } from "./status";

export const failures = (services: string[]) => (services.length ? `${services.join(", ")} failed` : "");

export const commitText = (c?: Commit) => (c?.id ? `${c.id.slice(0, 12)} ${c.subject} (${c.author})` : "");

/** A run ends once its revision is written, so only the app's history says how the rollout went. */
export function outcomeOf({ result, revision }: SourceRun, history: RevisionInfo[]) {
  const info = history.find((one) => one.revision === revision);
  if (result !== "deployed" || !info) return result;
  if (info.failed.length) return "rollout-failed";
  if (info.superseded.length) return "superseded";
  return info.candidate ? "rolling-out" : result;
}

export function errorRate(requests: number, errors: number): Status {
  if (!requests) return { tone: "idle", word: "no requests" };
  if (!errors) return { tone: "good", word: `${count(requests, "request")}, no 5xx` };
  const share = (100 * errors) / requests;
  const word = `${count(requests, "request")}, ${number(errors)} with 5xx (${Number(share.toPrecision(3))} %)`;
  return { tone: share < 1 ? "warn" : "bad", word };
}

export function errorRateOf(counts: (RequestCounts | undefined)[]) {
  const sum = (of: (c: RequestCounts) => number) => counts.reduce((n, c) => n + (c ? of(c) : 0), 0);
  return errorRate(
    sum((c) => c.requests),
    sum((c) => c.statuses[5] ?? 0),
  );
}

/** Sums all routes. The last step is still in progress, so it has no rate yet. -1 is unknown. */
export function trafficSeries(stats: RouteStatsList) {
  const { routes, first_unix_ms, step_ms, step_measured = [], step_incomplete = [] } = stats;
  const steps = Array.from({ length: Math.max(1, ...routes.map((r) => r.step_requests.length)) - 1 }, (_, i) => i);
  const sum = (key: "step_requests" | "step_errors" | "step_latency_sum_ms", i: number) =>
    routes.reduce((n, route) => n + (route[key][i] ?? 0), 0);
  const rate = (key: "step_requests" | "step_errors") =>
    steps.map((i) => (step_measured[i] === false ? -1 : (1000 * sum(key, i)) / step_ms));
  return {
    seconds: steps.map((i) => (first_unix_ms + (i + 1) * step_ms) / 1000),
    incomplete: steps.map((i) => step_incomplete[i] === true),
    requests: rate("step_requests"),
    errors: rate("step_errors"),
    latency: steps.map((i) => (sum("step_requests", i) ? sum("step_latency_sum_ms", i) / sum("step_requests", i) : -1)),
  };
}

export interface LogPeriod {
  /** A number of hours, "all" or "custom". "" is the live view. */
  period: string;
  since: string;
  until: string;
  revision: string;
}

const TIME_MAX_MS = 9e12; // in nanoseconds, this still fits 64 bits
const nanoseconds = (ms: number) => Math.min(Math.max(Math.round(ms) || 0, 0), TIME_MAX_MS) * 1e6;

export function logSearch({ period, since, until, revision }: LogPeriod, now: number): Partial<LogsRequest> {
  const custom = period === "custom";
  const start = custom ? Date.parse(since) : Number(period) && now - Number(period) * 3_600_000;
  return {
    history: true,
    tail: -1,
    since_unix_ns: nanoseconds(start) || 1, // expired logs are reported only for a search with a time
    until_unix_ns: custom ? nanoseconds(Date.parse(until)) : 0,
    revision: (period && Number(revision)) || 0,
  };
}

const CONTEXT_DEFAULT = 10;
const CONTEXT_MAX = 100;

/** The nodes filter the lines. CONTEXT is the number of lines around a match, from the address. */
export function logFilter(search: string, context: string): Partial<LogsRequest> {
  if (!search) return {};
  const lines = /^\d+$/.test(context) ? Math.min(Number(context), CONTEXT_MAX) : CONTEXT_DEFAULT;
  return { grep: search, ignore_case: true, before: lines, after: lines };
}
