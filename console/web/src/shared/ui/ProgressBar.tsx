import type { ReactNode } from "react";

import { formatPercent } from "../text/format";
import { type Tone, toneFill } from "./tone";
import classes from "./ui.module.css";

interface ProgressBarProps {
  label: string;
  /** Without a value or a maximum, the amount of work is unknown. */
  value?: number;
  max?: number;
  /** Shown in place of the percentage. */
  detail?: ReactNode;
  tone?: Tone;
  /** Shows only the bar, as in a table's cell. */
  bare?: boolean;
}

export function ProgressBar({ label, value, max, detail, tone = "info", bare = false }: ProgressBarProps) {
  const fraction = value === undefined || !max ? undefined : Math.min(1, Math.max(0, value / max));
  return (
    <div className={classes.progress}>
      {!bare && (
        <div className={classes.progressText}>
          <span>{label}</span>
          <span>{detail ?? (fraction !== undefined && formatPercent(fraction))}</span>
        </div>
      )}
      <div
        className={classes.track}
        role="progressbar"
        aria-label={label}
        aria-valuenow={fraction === undefined ? undefined : Math.floor(fraction * 100)}
      >
        <div
          data-unknown={fraction === undefined || undefined}
          style={{ width: `${(fraction ?? 0.3) * 100}%`, background: toneFill(tone) }}
        />
      </div>
    </div>
  );
}
