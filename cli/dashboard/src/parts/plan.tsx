// SPDX-License-Identifier: Apache-2.0
// The result of a dry run.
import type { DeployAnswer, DryRunChange } from "../link/messages";
import { groupBy } from "../model/cluster";
import { count } from "../model/format";
import type { Tone } from "../model/status";
import { State } from "./basics";

const TONES: Record<DryRunChange["what"], Tone> = {
  kept: "idle",
  created: "good",
  started: "good",
  recreated: "busy",
  stopped: "warn",
  waiting: "warn",
  removed: "bad",
  preempted: "bad",
};

function Changes({ same }: { same: DryRunChange[] }) {
  const [one] = same;
  if (!one) return null;
  const nodes = [...new Set(same.map(({ node }) => node).filter(Boolean))];
  const where = nodes.length ? ` on ${nodes.length > 3 ? count(nodes.length, "node") : nodes.join(", ")}` : "";
  return (
    <li>
      <b>{one.service || one.name}</b>
      <State of={{ tone: TONES[one.what], word: one.what }} />
      <span class="muted">{`${count(same.length, "container")}${where}${one.text && `: ${one.text}`}`}</span>
    </li>
  );
}

export function Plan({ plan: { app, changes, pulls } }: { plan: DeployAnswer }) {
  const same = changes.every(({ what }) => what === "kept");
  const groups = groupBy(changes, ({ service, what }) => `${service} ${what}`);
  return (
    <>
      <p>
        {same ? "No container of " : "Planned changes to "}
        <b>{app}</b>
        {same ? " would change." : ". Nothing has changed yet."}
      </p>
      <ul class="plan">
        {[...groups].map(([key, alike]) => (
          <Changes key={key} same={alike} />
        ))}
      </ul>
      {pulls.length > 0 && <p class="muted">Images to pull: {pulls.join(", ")}</p>}
    </>
  );
}
