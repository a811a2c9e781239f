const byteUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];
const counts = new Intl.NumberFormat("en-US", { maximumFractionDigits: 0 });

function threeDigits(value: number): string {
  return String(Number(value.toFixed(Math.abs(value) < 10 ? 2 : Math.abs(value) < 100 ? 1 : 0)));
}

export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  for (; Math.abs(value) >= 1023.5 && unit < byteUnits.length - 1; unit++) value /= 1024;
  return `${unit === 0 ? Math.round(value) : threeDigits(value)} ${byteUnits[unit]}`;
}

export function formatCount(count: number | bigint): string {
  return counts.format(count);
}

/** "1 file", "1,200 files". */
export function plural(count: number, one: string, many = `${one}s`): string {
  return `${formatCount(count)} ${count === 1 ? one : many}`;
}

/** Takes a fraction. Never rounds to 0% or 100%, which would claim too much. */
export function formatPercent(fraction: number): string {
  if (fraction > 0 && fraction < 0.01) return "<1%";
  return `${fraction < 1 ? Math.min(99, Math.round(fraction * 100)) : Math.round(fraction * 100)}%`;
}

/** At most two units: "0.8 ms", "12 s", "3 min 20 s", "2 d 4 h". */
export function formatDuration(ms: number): string {
  if (ms < 999.5) return `${threeDigits(ms)} ms`;
  if (ms < 9950) return `${Number((ms / 1000).toFixed(1))} s`;
  const seconds = Math.round(ms / 1000);
  const two = (large: number, largeUnit: string, small: number, smallUnit: string) =>
    `${Math.floor(large)} ${largeUnit}${small >= 1 ? ` ${Math.floor(small)} ${smallUnit}` : ""}`;
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return two(seconds / 60, "min", seconds % 60, "s");
  if (seconds < 86400) return two(seconds / 3600, "h", (seconds % 3600) / 60, "min");
  return two(seconds / 86400, "d", (seconds % 86400) / 3600, "h");
}

const pad = (value: number) => String(value).padStart(2, "0");

/** Local time of day: "14:05:09". */
export function formatClock(ms: number): string {
  const date = new Date(ms);
  return `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`;
}

/** Local time: "2026-03-01 14:05:09". */
export function formatTime(ms: number): string {
  const date = new Date(ms);
  return `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())} ${formatClock(ms)}`;
}

/** "just now", "5 minutes ago", "in 2 days". */
export function formatAgo(ms: number, now = Date.now()): string {
  const seconds = Math.abs(now - ms) / 1000;
  if (seconds < 2) return ms > now ? "now" : "just now";
  const [size, unit] =
    seconds < 60 ? [1, "second"] : seconds < 3600 ? [60, "minute"] : seconds < 172800 ? [3600, "hour"] : [86400, "day"];
  const span = plural(Math.floor(seconds / size), unit);
  return ms > now ? `in ${span}` : `${span} ago`;
}

/** For the server's own words, such as a state. Never for users' text. */
export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

export const bytesPerSecond = (bytes: number) => `${formatBytes(Math.round(bytes))}/s`;
export const perSecond = (rate: number) => `${rate < 100 ? Number(rate.toFixed(2)) : formatCount(rate)}/s`;
