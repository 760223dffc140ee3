// SPDX-License-Identifier: Apache-2.0
// Groups problems into incidents, and finds job failures that a later run has resolved.
import type { OverviewContainer, Problem } from "../link/messages";

export interface Incident {
  /** The problems of one node or service that have no listed cause, worst first. */
  problems: Problem[];
  /** The problems that follow from those. */
  effects: Problem[];
}

export const appOf = (p: Problem) => (p.tenant ? `${p.tenant}@${p.app}` : p.app);
export const subjectOf = (p: Problem) => p.node || `${appOf(p)}/${p.service}`;
export const keyOf = (p: Problem) => `${p.code}/${appOf(p)}/${p.service}/${p.node}`;

/** `cause` has the app's name without its tenant, which is the tenant of the effect. */
function causeKeyOf({ cause, tenant }: Problem) {
  const [code, app, ...rest] = cause.split("/");
  return tenant && app ? [code, `${tenant}@${app}`, ...rest].join("/") : cause;
}

/** A problem whose cause is not listed, or is part of a cycle, is its own root: no problem is ever hidden. */
function rootOf(problem: Problem, byKey: Map<string, Problem>) {
  const seen = new Set([problem]);
  let root = problem;
  for (let cause = byKey.get(causeKeyOf(root)); cause; cause = byKey.get(causeKeyOf(root))) {
    if (seen.has(cause)) return problem;
    seen.add(cause);
    root = cause;
  }
  return root;
}

/** Keeps the order of PROBLEMS, so an incident ranks as its worst problem or effect. */
export function incidentsOf(problems: Problem[]) {
  const byKey = new Map(problems.map((p) => [keyOf(p), p]));
  const incidents = new Map<string, Incident>();
  for (const problem of problems) {
    const root = rootOf(problem, byKey);
    const incident = incidents.get(subjectOf(root)) ?? { problems: [], effects: [] };
    incidents.set(subjectOf(root), incident);
    (root === problem ? incident.problems : incident.effects).push(problem);
  }
  return incidents;
}

/** JOBS has APP/SERVICE of each scheduled job. A failed run is resolved once a later run has completed. */
export function withResolvedRuns(containers: OverviewContainer[], jobs: Set<string>) {
  if (!jobs.size) return containers;
  const jobOf = (c: OverviewContainer) => `${c.app}/${c.service}`;
  const lastSuccess = new Map<string, number>();
  for (const c of containers)
    if (c.state === "complete" && jobs.has(jobOf(c)))
      lastSuccess.set(jobOf(c), Math.max(c.ended_unix_ms, lastSuccess.get(jobOf(c)) ?? 0));
  const isResolved = (c: OverviewContainer) =>
    c.state === "failed" && c.ended_unix_ms < (lastSuccess.get(jobOf(c)) ?? 0);
  return containers.some(isResolved)
    ? containers.map((c) => (isResolved(c) ? { ...c, resolved: true } : c))
    : containers;
}
