import type { ReactNode } from "react";

import { type Tone, toneColors } from "./tone";
import classes from "./ui.module.css";

export function StatusBadge({ tone, children }: { tone: Tone; children: ReactNode }) {
  const color = `--mantine-color-${toneColors[tone]}-light`;
  return (
    <span className={classes.badge} style={{ background: `var(${color})`, color: `var(${color}-color)` }}>
      {children}
    </span>
  );
}
