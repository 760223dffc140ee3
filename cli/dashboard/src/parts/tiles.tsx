// SPDX-License-Identifier: Apache-2.0
// Containers as small squares. The tables offer the same links for keyboard and touch users.
import { actFor } from "../link/session";
import { type Container, groupBy } from "../model/cluster";
import { number } from "../model/format";
import { href } from "../model/location";
import { isUnhealthy, ofContainer } from "../model/status";

function open({ name, task, tenant }: Container) {
  const page = href(["containers", name], { task });
  if (tenant) actFor(tenant, page);
  else location.assign(page);
}

export function Tiles({ containers, most = 24 }: { containers: Container[]; most?: number }) {
  const all = containers.map((one) => ({ one, status: ofContainer(one) }));
  const said = [...groupBy(all, ({ status }) => status.word)].map(([word, { length }]) => `${length} ${word}`);
  // What is not well is never among those that are left out.
  if (all.length > most) all.sort((a, b) => +isUnhealthy(b.status) - +isUnhealthy(a.status));
  return (
    <span class="tiles" role="img" aria-label={said.join(", ") || "no containers"}>
      {all.slice(0, most).map(({ one, status }) => (
        // biome-ignore lint/a11y: see the head of this file
        <i
          key={one.task}
          class={one.current ? status.tone : `${status.tone} older`}
          title={`${one.name}: ${status.word}${one.current ? "" : `, revision ${one.revision}`}`}
          onClick={() => open(one)}
        />
      ))}
      {all.length > most && <small class="muted">+{number(all.length - most)}</small>}
    </span>
  );
}
