import uPlot from "uplot";

import { formatClock } from "../text/format";

export interface PlotStyle {
  colors: string[];
  format: (value: number) => string;
  /** Puts the ticks at powers of two, which suits bytes. */
  binary: boolean;
}

const powersOfTwo = Array.from({ length: 60 }, (_, power) => 2 ** power);

/** A canvas cannot read CSS variables. */
function resolve(color: string): string {
  const name = /^var\((.+)\)$/.exec(color)?.[1];
  return name ? getComputedStyle(document.documentElement).getPropertyValue(name).trim() : color;
}

function timeLabel(ms: number, stepMs: number, spanMs: number): string {
  const day = new Date(ms).toLocaleDateString("en-US", { month: "short", day: "numeric" });
  if (stepMs >= 86_400_000) return day;
  const clock = formatClock(ms).slice(0, stepMs < 60_000 ? 8 : 5);
  return spanMs > 86_400_000 ? `${day} ${clock}` : clock;
}

/** Centres points that are too close together to span an axis. */
function timeRange(first: number, last: number): uPlot.Range.MinMax {
  return last - first < 1000 ? [first - 5000, last + 5000] : [first, last];
}

function axes(style: PlotStyle): uPlot.Axis[] {
  const font = `12px ${getComputedStyle(document.body).fontFamily}`;
  const common = { font, stroke: () => resolve("var(--mantine-color-dimmed)"), ticks: { show: false } };
  const time: uPlot.Axis = {
    ...common,
    size: 26,
    space: 90,
    grid: { show: false },
    values: (_plot, ticks, _axis, _space, step) =>
      ticks.map((ms) => timeLabel(ms, step, (ticks.at(-1) ?? 0) - (ticks[0] ?? 0))),
  };
  const value: uPlot.Axis = {
    ...common,
    size: (_plot, labels: string[] | null) => 14 + 7 * Math.max(3, ...(labels ?? []).map((label) => label.length)),
    grid: { stroke: () => resolve("var(--firn-border)"), width: 1 },
    values: (_plot, ticks) => ticks.map(style.format),
    ...(style.binary && { incrs: powersOfTwo }),
  };
  return [time, value];
}

export function plotOptions(style: PlotStyle, onCursor: (index: number | undefined) => void) {
  const lines = style.colors.map((color, index): uPlot.Series => ({
    stroke: () => resolve(color),
    fill: index === 0 ? () => `${resolve(color)}1f` : undefined,
    width: 1.5,
    // A value between two gaps has no line, so it needs a point.
    points: {
      show: false,
      size: 4,
      fill: () => resolve(color),
      filter: (plot, series) => isolated(plot.data[series] as (number | null)[]),
    },
  }));
  return {
    ms: 1,
    legend: { show: false },
    padding: [10, 20, 0, 0],
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: ({ data: [times] }) => timeRange(times?.[0] ?? 0, times?.[times.length - 1] ?? 0) },
      y: { range: (_plot, _min, max) => [0, max > 0 ? max * 1.1 : style.binary ? 1024 : 1] },
    },
    axes: axes(style),
    series: [{}, ...lines],
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx ?? undefined)] },
  } satisfies Partial<uPlot.Options>;
}

function isolated(values: (number | null)[]): number[] {
  return values.flatMap((value, i) => (value != null && values[i - 1] == null && values[i + 1] == null ? [i] : []));
}
