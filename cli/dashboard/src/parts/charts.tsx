// SPDX-License-Identifier: Apache-2.0
// Charts of CPU, memory and network.
import { useEffect, useRef, useState } from "preact/hooks";
import type { Question } from "../link/api";
import { useAnswer } from "../link/poll";
import { bytes, moment, percent } from "../model/format";
import { theme } from "../model/theme";
import { useValue } from "../model/value";
import { Failure } from "./basics";
import { type Period, PeriodChoice, usePeriod } from "./period";
import type { plot, Scale } from "./plot";

interface Props {
  title: string;
  scale: Scale;
  period: Period;
  seconds: number[];
  /** For each point, whether a node's data is missing from it. */
  incomplete?: boolean[];
  /** -1: nothing was measured. */
  lines: [name: string, values?: number[]][];
}

const CPU: Scale = { words: percent, least: 10 };
const MEMORY: Scale = { words: bytes, least: 1 << 20, binary: true };
const NETWORK: Scale = { words: (n) => `${bytes(n)}/s`, least: 1024, binary: true };
const FRESH = 3; // the newest points may still be on their way

export function Chart({ title, scale, period, seconds, incomplete = [], lines }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const [chart, setChart] = useState<ReturnType<typeof plot>>();
  const [at, setAt] = useState<number>();
  const values = lines.map(([, all = []]) => all.map((value) => (value < 0 ? null : value)));
  useEffect(() => {
    const made = import("./plot").then(({ plot }) =>
      box.current ? plot(box.current, lines.length, scale, setAt) : undefined,
    );
    void made.then(setChart);
    return () => void made.then((one) => one?.close());
  }, []);
  const marks = period.deployments.map((one) => ({ second: one.time_unix_ms / 1000, label: String(one.revision) }));
  useEffect(() => chart?.draw(seconds, values, marks, incomplete), [chart, lines[0]?.[1], period, useValue(theme)]);

  const wordsOf = (all: (number | null)[]) => {
    const i = at ?? all.findLastIndex((one, k) => one !== null && k >= all.length - FRESH);
    const value = all[i];
    return typeof value === "number" ? `${scale.words(value)}${incomplete[i] ? " (incomplete)" : ""}` : "–";
  };
  const most = Math.max(-1, ...lines.flatMap(([, all = []]) => all));
  const summary = most < 0 ? "no metrics yet" : `peak ${scale.words(most)}`;
  return (
    <figure class="card chart">
      <figcaption>
        <span class="muted">{`${title}, ${at === undefined ? `last ${period.name}` : moment((seconds[at] ?? 0) * 1000)}`}</span>
        {lines.map(([name], i) => (
          <b key={name} class={name && `key line-${i}`}>
            {name && <small>{name}</small>} {wordsOf(values[i] ?? [])}
          </b>
        ))}
      </figcaption>
      <div
        ref={box}
        role="img"
        aria-label={`${title} in the last ${period.name}: ${summary}${incomplete.includes(true) ? ", with incomplete data" : ""}`}
        data-none={most < 0 ? summary : undefined}
      />
    </figure>
  );
}

export function Charts({ of }: { of: Question<"usage-history"> }) {
  const period = usePeriod(of.app, !!of.slot);
  const { answer, error } = useAnswer("usage-history", { ...of, hours: period.hours }, period.hours ? 60_000 : 15_000);
  const series = answer?.series[0];
  const seconds =
    answer && series ? series.cpu_millis.map((_, i) => (answer.first_unix_ms + i * answer.step_ms) / 1000) : [];
  const silent = answer?.silent_nodes.join(", ");
  const network: Props["lines"] = [
    ["in", series?.received_bytes_per_second],
    ["out", series?.sent_bytes_per_second],
  ];
  return (
    <>
      {!of.slot && <PeriodChoice label="Period" />}
      <Failure error={error} old={answer} />
      <Failure error={silent && `these charts are incomplete: no response from ${silent}`} />
      <div class="charts">
        <Chart title="CPU" scale={CPU} period={period} seconds={seconds} lines={[["", series?.cpu_millis]]} />
        <Chart title="Memory" scale={MEMORY} period={period} seconds={seconds} lines={[["", series?.memory_bytes]]} />
        <Chart title="Network" scale={NETWORK} period={period} seconds={seconds} lines={network} />
      </div>
    </>
  );
}
