import { formatCount, type Tone, UserText } from "../../shared";
import type { JobRecord } from "../data/types";
import classes from "../tables.module.css";

export const OUTCOMES: Record<JobRecord["outcome"], { tone: Tone; label: string }> = {
  changed: { tone: "good", label: "Done" },
  unchanged: { tone: "neutral", label: "No change" },
  failed: { tone: "bad", label: "Failed" },
};

/** A job's sentence, and the files that it skips, by reason. */
export function JobResult({ reason, skipped = {} }: { reason: string; skipped?: Record<string, number> }) {
  const others = Object.entries(skipped).filter(([why]) => why !== reason);
  return (
    <>
      <UserText text={reason} />
      {others.length > 0 && (
        <ul className={classes.notes}>
          {others.map(([why, count]) => (
            <li key={why}>
              {formatCount(count)} skipped: <UserText text={why} />
            </li>
          ))}
        </ul>
      )}
    </>
  );
}
