import { capitalize, formatCount, formatPercent, plural } from "../shared";
import { capacityOf } from "./capacity";
import type { Status } from "./status";

export interface Health {
  tone: "good" | "warning" | "bad";
  /** The most serious finding, or that there is none. */
  sentence: string;
  others: string[];
}

const namedMax = 4;
const clockSkewSeconds = 60;
const nearlyFull = 0.9;

/** "drive 2 is", "drives 2 and 5 are", "12 drives are". */
function subject(noun: string, numbers: number[]): string {
  if (numbers.length === 1) return `${noun} ${numbers[0]} is`;
  if (numbers.length > namedMax) return `${plural(numbers.length, noun)} are`;
  return `${noun}s ${list(numbers.map(String))} are`;
}

function list(parts: string[]): string {
  return new Intl.ListFormat("en-GB").format(parts);
}

function objectsAre(count: number): string {
  return `${plural(count, "object")} ${count === 1 ? "is" : "are"}`;
}

/** Clauses for the nodes and drives that are down. The drives of an unreachable node are not named again. */
function outages({ nodes = [], drives }: Status): string[] {
  const lost = nodes.filter((node) => node.state === "lost").map((node) => node.node);
  const out = drives.filter((drive) => drive.state !== "in" && !lost.includes(drive.node ?? 0));
  const numbers = out.map((drive) => drive.drive);
  return [
    ...(lost.length > 0 ? [`${subject("node", lost)} unreachable`] : []),
    ...(out.length > 0 ? [`${subject("drive", numbers)} out`] : []),
  ];
}

function failures(status: Status): (string | false)[] {
  const groups = status.metadata_groups ?? [status.metadata];
  const unreadable = status.objects_unreadable ?? 0;
  const leaderless = groups.some((group) => group.leader === 0);
  return [
    leaderless && "requests fail because the metadata has no leader",
    unreadable > 0 && `${status.more_are_unreadable ? "more than " : ""}${objectsAre(unreadable)} unreadable`,
    !leaderless && !status.write_quorum && "writes are rejected",
    groups.some((group) => group.failed) && "the metadata has failed and rejects changes",
    groups.some((group) => group.short_of_space) && "the metadata is out of space and rejects new data",
    status.write_quorum && !status.room && "the drives are full, so uploads larger than 16 KiB are rejected",
    !leaderless && !!status.why_unknown && `the state of the objects is unknown (${status.why_unknown})`,
  ];
}

function warnings(status: Status): (string | false)[] {
  const { growth, repair, nodes = [] } = status;
  const { used, total } = capacityOf(status);
  const skewed = nodes.filter((node) => Math.abs(node.clock_ahead_seconds ?? 0) > clockSkewSeconds);
  const onNode = growth?.sets_on_a_node ?? 0;
  const inZone = growth?.zones_suffice ? growth.sets_in_a_zone : 0;
  return [
    !!status.reconciliation?.pending && "a reconciliation is pending, so deletion and rebalancing are paused",
    repair.extents_failing > 0 && `repair is failing for ${plural(repair.extents_failing, "extent")}`,
    (status.metadata_groups ?? [status.metadata]).some((group) => !group.full_size) &&
      "the metadata has too few copies",
    onNode > 0 && `${plural(onNode, "set")} would not survive a node failure`,
    inZone > 0 && `${plural(inZone, "set")} would not survive a zone failure`,
    status.room && total > 0 && used / total >= nearlyFull && `the drives are ${formatPercent(used / total)} full`,
    ...skewed.map((node) => `the clock of node ${node.node} differs from this node's by more than a minute`),
  ];
}

function allIsWell({ nodes, drives }: Status): string {
  const inService = drives.length === 1 ? "the drive is online" : `all ${formatCount(drives.length)} drives are online`;
  const up = nodes ? [`all ${formatCount(nodes.length)} nodes are up`] : [];
  return list([...up, inService, "every object has full redundancy"]);
}

const asSentence = (clause: string) => `${capitalize(clause)}.`;

export function healthOf(status: Status): Health {
  const [failure, ...moreFailures] = failures(status).filter((clause) => clause !== false);
  const degraded = status.objects_below_full_redundancy ?? 0;
  const losses = [...outages(status), ...(degraded > 0 ? [`${objectsAre(degraded)} below full redundancy`] : [])];
  const loss = losses.length > 0 ? [list(losses) + (failure ? "" : ", but reads and writes continue")] : [];
  const clauses = [failure, ...moreFailures, ...loss, ...warnings(status)];
  const [sentence, ...others] = clauses.filter((clause) => typeof clause === "string").map(asSentence);
  if (!sentence) return { tone: "good", sentence: asSentence(allIsWell(status)), others: [] };
  return { tone: failure ? "bad" : "warning", sentence, others };
}
