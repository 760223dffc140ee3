// SPDX-License-Identifier: Apache-2.0
// The host names by which an app is reached, with their request metrics.
import { useAnswer } from "../link/poll";
import { count } from "../model/format";
import { Failure } from "./basics";
import { missingNodes, Totals, TrafficCharts } from "./traffic";
import { Sentences } from "./why";

const hostAndPath = (url: string) => url.replace(/^https?:\/\/([^/:]*)(:\d+)?/, "$1").replace(/\/$/, "");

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
      {!!stats?.routes.length && <TrafficCharts stats={stats} />}
    </section>
  );
}
