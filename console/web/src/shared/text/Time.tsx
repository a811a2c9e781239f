import { useForceUpdate, useInterval } from "@mantine/hooks";

import { formatAgo, formatTime } from "./format";
import classes from "./text.module.css";

function Ago({ ms }: { ms: number }) {
  useInterval(useForceUpdate(), 10_000, { autoInvoke: true });
  return formatAgo(ms);
}

/** A point in time. The other form, absolute or relative, is its tooltip. */
export function Time({ ms, relative = false }: { ms: number; relative?: boolean }) {
  const date = new Date(ms);
  if (Number.isNaN(date.getTime())) return "unknown";
  return (
    <time className={classes.time} dateTime={date.toISOString()} title={relative ? formatTime(ms) : formatAgo(ms)}>
      {relative ? <Ago ms={ms} /> : formatTime(ms)}
    </time>
  );
}
