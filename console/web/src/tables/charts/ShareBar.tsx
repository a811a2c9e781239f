import { type ReactNode, useId } from "react";

import { formatBytes } from "../../shared";
import classes from "./charts.module.css";

interface ShareBarProps {
  label: string;
  note?: ReactNode;
  parts: { label: string; bytes: number; note?: string; color: string }[];
}

/** One bar that is divided among the parts, and a list of their sizes. */
export function ShareBar({ label, note, parts }: ShareBarProps) {
  const labelId = useId();
  const total = parts.reduce((sum, part) => sum + part.bytes, 0);
  return (
    <div role="group" aria-labelledby={labelId} className={classes.share}>
      <div className={classes.line}>
        <h3 id={labelId}>{label}</h3>
        <span className={classes.dimmed}>{note}</span>
      </div>
      <div className={classes.shareBar}>
        {parts.map(
          ({ label, bytes, color }) =>
            bytes > 0 && <div key={label} style={{ flex: bytes / total, background: color }} />,
        )}
      </div>
      <ul>
        {parts.map((part) => (
          <li key={part.label} className={classes.line}>
            <span>
              <span className={classes.swatch} style={{ background: part.color }} />
              {part.label}
            </span>{" "}
            <span>
              {part.note && <span className={classes.dimmed}>{part.note}, </span>}
              <b>{formatBytes(part.bytes)}</b>
            </span>
          </li>
        ))}
      </ul>
    </div>
  );
}
