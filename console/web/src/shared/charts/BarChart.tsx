import type { ReactNode } from "react";

import { formatCount } from "../text/format";
import { type Tone, toneFill } from "../ui/tone";
import classes from "./charts.module.css";

interface BarChartProps {
  label: string;
  bars: readonly { label: ReactNode; value: number; tone?: Tone }[];
  format?: (value: number) => string;
}

/** Horizontal bars. The chart is a table of labels and values, so it needs no other text alternative. */
export function BarChart({ label, bars, format = formatCount }: BarChartProps) {
  const largest = Math.max(0, ...bars.map((bar) => bar.value)) || 1;
  return (
    <table className={classes.bars} aria-label={label}>
      <tbody>
        {bars.map((bar, index) => (
          <tr key={index}>
            <th scope="row">{bar.label}</th>
            <td>
              <div className={classes.barCell}>
                {bar.value > 0 && (
                  <div
                    className={classes.bar}
                    style={{
                      width: `calc((100% - 5em) * ${bar.value / largest})`,
                      background: toneFill(bar.tone ?? "info"),
                    }}
                  />
                )}
                {format(bar.value)}
              </div>
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
