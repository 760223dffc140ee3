// SPDX-License-Identifier: Apache-2.0
// Lines over time, by uPlot. Loaded with the first chart.
import uPlot from "uplot";
import { clock } from "../model/format";

export interface Scale {
  words(value: number): string;
  /** The axis goes at least so high: noise is not to look like load. */
  least: number;
  binary?: boolean;
}

const HEIGHT = 132;
const POWERS = Array.from({ length: 50 }, (_, i) => 2 ** i);

function topOf(most: number, { least, binary }: Scale) {
  const needed = Math.max(most * 1.05, least);
  const steps = binary ? POWERS : [1, 2, 4, 10].map((n) => n * 10 ** Math.floor(Math.log10(needed)));
  return steps.find((step) => step >= needed) ?? needed;
}

/** A value between two gaps has no line, so it is drawn as a dot. */
function isolatedPoints(chart: uPlot, series: number) {
  const known = Array.from(chart.data[series] ?? [], (value) => typeof value === "number");
  return known.flatMap((is, i) => (is && !known[i - 1] && !known[i + 1] ? [i] : []));
}

/** POINT hears which one the pointer is at. */
export function plot(box: HTMLElement, lines: number, scale: Scale, point: (at: number | undefined) => void) {
  const color = (name: string) => () => getComputedStyle(box).getPropertyValue(name);
  const axis = { stroke: color("--muted"), font: "11px Geist, sans-serif", ticks: { show: false } };
  const line = (i: number): uPlot.Series => ({
    stroke: color(`--line-${i}`),
    fill: () => `${color(`--line-${i}`)()}1c`,
    width: 1.5,
    points: { show: false, size: 4, fill: color(`--line-${i}`), filter: isolatedPoints },
  });
  const time = (all: number[]) => all.map((s) => clock(s * 1000).slice(0, all.some((t) => t % 60) ? 8 : 5));
  const chart = new uPlot(
    {
      width: box.clientWidth,
      height: HEIGHT,
      padding: [8, 12, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false }, points: { show: false }, sync: { key: "time" } },
      scales: { y: { range: (_, __, most) => [0, topOf(most ?? 0, scale)] } },
      series: [{}, ...Array.from({ length: lines }, (_, i) => line(i))],
      axes: [
        { ...axis, size: 24, space: 70, grid: { show: false }, values: (_, all) => time(all) },
        {
          ...axis,
          size: 66,
          grid: { stroke: color("--border"), width: 1 },
          splits: (_, __, ___, top) => [0, top / 2, top],
          values: (_, all) => all.map(scale.words),
        },
      ],
      hooks: { setCursor: [({ cursor }) => point(cursor.idx ?? undefined)] },
    },
    [[]],
    box,
  );
  const sizes = new ResizeObserver(() => chart.setSize({ width: box.clientWidth, height: HEIGHT }));
  sizes.observe(box);
  return {
    draw: (seconds: number[], values: (number | null)[][]) => chart.setData([seconds, ...values]),
    close() {
      sizes.disconnect();
      chart.destroy();
    },
  };
}
