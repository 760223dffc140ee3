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

export interface Mark {
  second: number;
  label: string;
}

const DAY = 86_400;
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

function timeLabels(all: number[]) {
  if (all.length > 1 && (all[1] ?? 0) - (all[0] ?? 0) >= DAY)
    return all.map((s) => new Date(s * 1000).toDateString().slice(4, 10));
  return all.map((s) => clock(s * 1000).slice(0, all.some((t) => t % 60) ? 8 : 5));
}

function drawMarks(chart: uPlot, marks: Mark[], color: string) {
  const { ctx, bbox } = chart;
  ctx.save();
  ctx.fillStyle = color;
  ctx.font = `${11 * uPlot.pxRatio}px Geist, sans-serif`;
  ctx.textAlign = "right";
  ctx.textBaseline = "top";
  let labelled = Number.POSITIVE_INFINITY; // marks come newest first; a label that would overlap is left out
  for (const { second, label } of marks) {
    // A deployment in the step that is still in progress is after the last point.
    const x = Math.min(chart.valToPos(second, "x", true), bbox.left + bbox.width);
    if (!(x >= bbox.left)) continue;
    ctx.fillRect(x, bbox.top, uPlot.pxRatio, bbox.height);
    if (x > labelled) continue;
    ctx.fillText(`${label} `, x, bbox.top);
    labelled = x - ctx.measureText(`${label}  `).width;
  }
  ctx.restore();
}

/** Shades each point with the lines to its neighbors, and widely enough to show a single one. */
function shadeIntervals(chart: uPlot, shaded: boolean[], color: string) {
  const { ctx, bbox } = chart;
  const margin = 3 * uPlot.pxRatio;
  const x = (i: number) => chart.valToPos(chart.data[0][Math.min(Math.max(i, 0), shaded.length - 1)] ?? 0, "x", true);
  ctx.save();
  ctx.fillStyle = color;
  ctx.beginPath(); // one path, so that overlaps are not darker
  for (const [i, isShaded] of shaded.entries()) {
    if (isShaded) ctx.rect(x(i - 1) - margin, bbox.top, x(i + 1) - x(i - 1) + 2 * margin, bbox.height);
  }
  ctx.fill();
  ctx.restore();
}

/** POINT is called with the index of the point under the pointer. */
export function plot(box: HTMLElement, lines: number, scale: Scale, point: (at: number | undefined) => void) {
  const color = (name: string) => () => getComputedStyle(box).getPropertyValue(name);
  const axis = { stroke: color("--muted"), font: "11px Geist, sans-serif", ticks: { show: false } };
  const line = (i: number): uPlot.Series => ({
    stroke: color(`--line-${i}`),
    fill: () => `${color(`--line-${i}`)()}1c`,
    width: 1.5,
    points: { show: false, size: 4, fill: color(`--line-${i}`), filter: isolatedPoints },
  });
  let marks: Mark[] = [];
  let shaded: boolean[] = [];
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
        { ...axis, size: 24, space: 70, grid: { show: false }, values: (_, all) => timeLabels(all) },
        {
          ...axis,
          size: 66,
          grid: { stroke: color("--border"), width: 1 },
          splits: (_, __, ___, top) => [0, top / 2, top],
          values: (_, all) => all.map(scale.words),
        },
      ],
      hooks: {
        setCursor: [({ cursor }) => point(cursor.idx ?? undefined)],
        drawAxes: [(self) => shadeIntervals(self, shaded, `${color("--warn")()}30`)],
        draw: [(self) => drawMarks(self, marks, color("--muted")())],
      },
    },
    [[]],
    box,
  );
  const sizes = new ResizeObserver(() => chart.setSize({ width: box.clientWidth, height: HEIGHT }));
  sizes.observe(box);
  return {
    draw(seconds: number[], values: (number | null)[][], deployments: Mark[], incomplete: boolean[]) {
      marks = deployments;
      shaded = incomplete;
      chart.setData([seconds, ...values]);
    },
    close() {
      sizes.disconnect();
      chart.destroy();
    },
  };
}
