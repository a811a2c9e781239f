export type Tone = "good" | "warning" | "bad" | "neutral" | "info";

export const toneColors: Record<Tone, string> = {
  good: "green",
  warning: "yellow",
  bad: "red",
  neutral: "gray",
  info: "blue",
};

/** The colour of bars and lines, which need less contrast than text. */
export function toneFill(tone: Tone): string {
  return `var(--firn-${tone})`;
}
