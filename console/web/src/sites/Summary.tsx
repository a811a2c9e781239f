import { Notice, plural, type Tone } from "../shared";
import type { SiteStatus } from "./status";

function summarise(status: SiteStatus): [Tone, string] {
  if (status.removed) return ["warning", "This site was removed from its set. Its replicas receive no changes."];
  const states = status.buckets.flatMap((bucket) => bucket.replicas.map((replica) => replica.state));
  const count = (...wanted: string[]) => states.filter((state) => wanted.includes(state)).length;
  const stuck = count("stalled", "diverged", "conflict");
  if (stuck > 0) return ["bad", `${plural(stuck, "replica needs", "replicas need")} attention.`];
  const unreachable = status.sites.filter((site) => !site.reachable).length;
  if (unreachable > 0) return ["warning", `No contact with ${plural(unreachable, "site")}.`];
  if (count("unknown") > 0) return ["warning", `The state of ${plural(count("unknown"), "replica")} is unknown.`];
  if (status.identities.some((copy) => copy.state === "conflict")) {
    return ["warning", "A site does not receive users and keys, because it has its own."];
  }
  const behind = states.length - count("in_sync");
  if (behind > 0) return ["info", `${plural(behind, "replica is", "replicas are")} catching up.`];
  return states.length > 0 ? ["good", "All bucket replicas are in sync."] : ["neutral", "No bucket is replicated yet."];
}

/** The most urgent fact in one sentence. */
export function Summary({ status }: { status: SiteStatus }) {
  const [tone, sentence] = summarise(status);
  return <Notice tone={tone} title={sentence} />;
}
