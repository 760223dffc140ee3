// SPDX-License-Identifier: Apache-2.0
// Request metrics of an app's routes.
import { useMemo } from "preact/hooks";
import type { RequestCounts, RouteStatsList } from "../link/messages";
import { count, moment, number } from "../model/format";
import { trafficSeries } from "../model/history";
import { Chart } from "./charts";
import type { Period } from "./period";
import type { Scale } from "./plot";

const RATE: Scale = { words: (n) => `${Number(n.toPrecision(3))}/s`, least: 1 };
const MEAN_RATE: Scale = { ...RATE, least: 0.01 }; // long steps flatten a burst
const LATENCY: Scale = { words: (n) => `${Number(n.toPrecision(3))} ms`, least: 10 };

export const missingNodes = (stats?: RouteStatsList) =>
  stats?.missing_nodes.length
    ? `request counts are incomplete: no response from ${stats.missing_nodes.join(", ")}`
    : "";

/** The last hour is kept only in memory, so it has a gap after a restart of the route nodes. */
export function unmeasured({ step_measured, first_unix_ms, step_ms }: RouteStatsList) {
  const first = step_measured.indexOf(true);
  if (first <= 0) return "";
  return `These charts start at ${moment(first_unix_ms + first * step_ms)}, when a route node started counting. Longer periods include any earlier requests.`;
}

export function Totals({ of: { requests, statuses, p50_ms, p95_ms, p99_ms } }: { of: RequestCounts }) {
  const classes = statuses.flatMap((n, i) => (n ? [`${i ? `${i}xx` : "no response"}: ${number(n)}`] : []));
  const latency = requests ? [`p50 ${p50_ms} ms, p95 ${p95_ms} ms, p99 ${p99_ms} ms`] : [];
  return <p class="muted">{[count(requests, "request"), ...classes, ...latency].join("  ·  ")}</p>;
}

export function TrafficCharts({ stats, period }: { stats: RouteStatsList; period: Period }) {
  const { seconds, incomplete, requests, errors, latency } = useMemo(() => trafficSeries(stats), [stats]);
  const rate = period.hours ? MEAN_RATE : RATE;
  const steps = { period, seconds, incomplete };
  return (
    <>
      <div class="charts" key={period.hours}>
        <Chart title="Requests" scale={rate} {...steps} lines={[["", requests]]} />
        <Chart title="5xx responses" scale={rate} {...steps} lines={[["", errors]]} />
        <Chart title="Mean latency" scale={LATENCY} {...steps} lines={[["", latency]]} />
      </div>
      {incomplete.includes(true) && (
        <p class="muted">
          Shaded intervals may lack requests: a route node was not counting, did not respond, or was removed.
        </p>
      )}
    </>
  );
}
