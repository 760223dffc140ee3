// SPDX-License-Identifier: Apache-2.0
// The host names by which an app is reached.
import { useAnswer } from "../link/poll";
import { count } from "../model/format";
import { Failure } from "./basics";
import { Sentences } from "./why";

export function Routes({ app, news }: { app: string; news: string }) {
  const { answer, error } = useAnswer("route-list", { app }, 10_000, news);
  if (!answer?.routes.length) return null;
  return (
    <section aria-labelledby="routes">
      <h2 id="routes">Routes</h2>
      <Failure error={error} old />
      <div class="card stack">
        {answer.routes.map(({ url, service, serving, trouble }) => (
          <div key={url}>
            <p>
              <a href={/^https?:\/\//.test(url) ? url : undefined} rel="noreferrer">
                {url}
              </a>{" "}
              <span class="muted">{`served by ${count(serving, "container")} of ${service}`}</span>
            </p>
            {trouble && <Sentences tone="warn" lines={[trouble]} />}
          </div>
        ))}
      </div>
    </section>
  );
}
