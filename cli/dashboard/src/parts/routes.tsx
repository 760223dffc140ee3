// SPDX-License-Identifier: Apache-2.0
// The host names by which an app is reached, with their request metrics.
import { call } from "../link/api";
import type { RouteStatsList } from "../link/messages";
import { useAnswer, useRepeated } from "../link/poll";
import { count } from "../model/format";
import { Failure } from "./basics";
import { Deployments, PeriodChoice, usePeriod } from "./period";
import { missingNodes, Totals, TrafficCharts, unmeasured } from "./traffic";
import { Sentences } from "./why";

const hostAndPath = (url: string) => url.replace(/^https?:\/\/([^/:]*)(:\d+)?/, "$1").replace(/\/$/, "");

function RouteCharts({ app, lastHour }: { app: string; lastHour?: RouteStatsList }) {
  const period = usePeriod(app);
  const { hours } = period;
  const stored = async (signal: AbortSignal) => (hours ? call("route-stats", { app, hours }, signal) : undefined);
  const { answer, error } = useRepeated(`${app}/${hours}`, stored, 60_000);
  const stats = hours ? answer : lastHour;
  return (
    <>
      <PeriodChoice label="Period of the requests" />
      <Failure error={error ?? missingNodes(answer)} />
      {!!stats?.routes.length && <TrafficCharts stats={stats} period={period} />}
      {!hours && stats && unmeasured(stats) && <p class="muted">{unmeasured(stats)}</p>}
      <Deployments app={app} period={period} />
    </>
  );
}

export function Routes({ app, news }: { app: string; news: string }) {
  const { answer, error } = useAnswer("route-list", { app }, 10_000, news);
  const { answer: stats, error: statsError } = useAnswer("route-stats", { app, history: true }, 10_000);
  if (!answer?.routes.length) return null;
  function totals(url: string, service: string) {
    const found = stats?.routes.find((one) => one.service === service && hostAndPath(one.route) === hostAndPath(url));
    return found?.total && <Totals of={found.total} />;
  }
  return (
    <section aria-labelledby="routes">
      <h2 id="routes">Routes</h2>
      <Failure error={error ?? statsError} old />
      <Failure error={missingNodes(stats)} />
      <Failure error={stats?.truncated ? "request counts are incomplete: the app has too many routes" : ""} />
      <div class="card stack">
        {answer.routes.map(({ url, service, serving, trouble }) => (
          <div key={url}>
            <p>
              <a href={/^https?:\/\//.test(url) ? url : undefined} rel="noreferrer">
                {url}
              </a>{" "}
              <span class="muted">{`served by ${count(serving, "container")} of ${service}`}</span>
            </p>
            {totals(url, service)}
            {trouble && <Sentences tone="warn" lines={[trouble]} />}
          </div>
        ))}
      </div>
      <RouteCharts app={app} lastHour={stats} />
    </section>
  );
}
