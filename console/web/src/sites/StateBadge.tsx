import { Text } from "@mantine/core";
import type { ReactNode } from "react";

import { StatusBadge, type Tone } from "../shared";

const tones: Record<string, Tone> = {
  in_sync: "good",
  equal: "good",
  cut_over: "good",
  behind: "info",
  syncing: "info",
  scanning: "info",
  running: "info",
  copying: "info",
  comparing: "info",
  unknown: "warning",
  different: "warning",
  stalled: "bad",
  diverged: "bad",
  conflict: "bad",
  failed: "bad",
};

/** A state as the admin API names it. */
export function StateBadge({ state }: { state: string }) {
  const words = state.replaceAll("_", " ");
  return <StatusBadge tone={tones[state] ?? "neutral"}>{words.charAt(0).toUpperCase() + words.slice(1)}</StatusBadge>;
}

/** A further line in a table's cell. */
export function Remark({ children }: { children: ReactNode }) {
  return (
    <Text component="div" size="xs" c="dimmed">
      {children}
    </Text>
  );
}
