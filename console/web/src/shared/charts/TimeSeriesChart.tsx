import "uplot/dist/uPlot.min.css";

import { useComputedColorScheme } from "@mantine/core";
import { useEffect, useRef, useState } from "react";
import uPlot from "uplot";

import { formatTime } from "../text/format";
import { type Tone, toneFill } from "../ui/tone";
import classes from "./charts.module.css";
import { plotOptions } from "./plotOptions";

interface Series {
  label: string;
  /** One value for each time. Null leaves a gap. */
  values: readonly (number | null)[];
  tone?: Tone;
}

interface TimeSeriesChartProps {
  label: string;
  /** Unix milliseconds, ascending. */
  times: readonly number[];
  series: readonly Series[];
  format: (value: number) => string;
  height?: number;
  binary?: boolean;
}

const palette = ["var(--firn-info)", "var(--firn-second)", "var(--firn-third)", "var(--firn-neutral)"];

function colorOf(series: Series, index: number): string {
  return series.tone ? toneFill(series.tone) : palette[index % palette.length]!;
}

function textAlternative({ label, times, series, format }: TimeSeriesChartProps): string {
  const lines = series.map(({ label, values }) => {
    const known = values.filter((value) => value !== null);
    if (known.length === 0) return `${label}: no values.`;
    const [low, high] = [known.reduce((a, b) => Math.min(a, b)), known.reduce((a, b) => Math.max(a, b))];
    return `${label}: latest ${format(known.at(-1)!)}, lowest ${format(low)}, highest ${format(high)}.`;
  });
  const span = times.length > 0 ? ` from ${formatTime(times[0]!)} to ${formatTime(times.at(-1)!)}` : "";
  return `${label}${span}. ${lines.join(" ")}`;
}

function usePlot(props: TimeSeriesChartProps, onCursor: (index: number | undefined) => void) {
  const { times, series, format, height = 170, binary = false } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const latestFormat = useRef(format);
  const colors = series.map(colorOf).join(";");
  const scheme = useComputedColorScheme();
  useEffect(() => {
    const element = box.current!;
    const style = {
      colors: colors.split(";"),
      format: (v: number) => latestFormat.current(v),
      binary,
    };
    const created = new uPlot({ ...plotOptions(style, onCursor), width: element.clientWidth, height }, [], element);
    const observer = new ResizeObserver(() => created.setSize({ width: element.clientWidth, height }));
    observer.observe(element);
    plot.current = created;
    return () => {
      observer.disconnect();
      created.destroy();
    };
  }, [colors, binary, height, onCursor]);
  useEffect(() => {
    latestFormat.current = format;
    plot.current?.setData([[...times], ...series.map(({ values }) => [...values])]);
  }, [times, series, format, scheme, colors, binary, height]);
  return { box, height };
}

/** Lines over time. The legend gives the latest values, or those under the pointer. */
export function TimeSeriesChart(props: TimeSeriesChartProps) {
  const { times, series, format } = props;
  const [cursor, setCursor] = useState<number>();
  const { box, height } = usePlot(props, setCursor);
  const pointedTime = cursor === undefined ? undefined : times[cursor];
  return (
    <div className={classes.chart}>
      <div ref={box} className={classes.plot} style={{ height }} role="img" aria-label={textAlternative(props)} />
      <div className={classes.legend}>
        {series.map((line, index) => {
          const value = line.values[cursor ?? times.length - 1];
          return (
            <span key={line.label}>
              <span className={classes.swatch} style={{ background: colorOf(line, index) }} />
              {line.label} <b>{value == null ? "–" : format(value)}</b>
            </span>
          );
        })}
      </div>
      {pointedTime !== undefined && <div className={classes.pointed}>{formatTime(pointedTime)}</div>}
    </div>
  );
}
