// SPDX-License-Identifier: Apache-2.0
// The period that charts show, and the deployments in it.
import { useMemo } from "preact/hooks";
import { call } from "../link/api";
import type { RevisionInfo } from "../link/messages";
import { useRepeated } from "../link/poll";
import { cluster } from "../model/cluster";
import { moment } from "../model/format";
import { commitText } from "../model/history";
import { href, useQuery } from "../model/location";
import { useValue } from "../model/value";
import { Choice } from "./basics";

const PERIODS: [hours: string, name: string][] = [
  ["", "hour"],
  ["24", "24 hours"],
  ["168", "7 days"],
  ["720", "30 days"],
];

export interface Period {
  /** 0: the last hour, in finer steps. */
  hours: number;
  name: string;
  /** Newest first. */
  deployments: RevisionInfo[];
  /** Older revisions of the period may have left the history. */
  truncated: boolean;
}

/** Replicas have no metrics beyond the last hour: that is FIXED. */
export function usePeriod(app = "", fixed = false): Period {
  const [chosen] = useQuery("hours");
  const [hours = "", name = "hour"] = (!fixed && PERIODS.find(([key]) => key === chosen)) || [];
  const revision = useValue(cluster)?.apps.find((one) => one.name === app)?.revision;
  const history = async (signal: AbortSignal) => (app ? (await call("app-history", { app }, signal)).revisions : []);
  const { answer } = useRepeated(app, history, 60_000, String(revision));
  return useMemo(() => {
    const start = Date.now() - (Number(hours) || 1) * 3_600_000;
    const deployments = answer?.filter((one) => one.time_unix_ms > start) ?? [];
    // Beyond the last eleven, the history has only the revisions that something still uses.
    const oldest = deployments[Math.min(deployments.length, 11) - 1]?.revision ?? 1;
    const truncated = oldest > 1 && !answer?.some(({ revision }) => revision === oldest - 1);
    return { hours: Number(hours), name, deployments, truncated };
  }, [hours, answer]);
}

export function PeriodChoice({ label }: { label: string }) {
  return (
    <div class="tools">
      <Choice name="hours" label={label} options={PERIODS.map(([key, name]) => [key, `Last ${name}`])} />
    </div>
  );
}

/** The legend of the marks in the charts. */
export function Deployments({ app, period }: { app: string; period: Period }) {
  if (!period.deployments.length) return null;
  return (
    <ul class="deployments muted" aria-label="Deployments in this period">
      {period.deployments.map(({ revision, time_unix_ms, user, commit, changes, cause }) => (
        <li key={revision}>
          <a href={href(["apps", app, "logs"], { period: "all", revision: String(revision) })}>Revision {revision}</a>
          {cause === "rollback" && commit?.id && " (rollback)"}
          {`, ${moment(time_unix_ms)}: ${commitText(commit) || `${changes}${user && ` (${user})`}`}`}
        </li>
      ))}
      {period.truncated && <li>Earlier revisions are no longer in the history.</li>}
    </ul>
  );
}
