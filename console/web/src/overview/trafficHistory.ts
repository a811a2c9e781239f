// Collects the traffic samples of all nodes, and sums them.
import { admin } from "../shared";

export type Count = "requests" | "client_errors" | "server_errors" | "received_bytes" | "sent_bytes";
export type Quantile = "p50" | "p90" | "p99";

interface Sample extends Record<Count, number> {
  end_ms: number;
  duration_ms: number;
  latency_ms: Record<Quantile, number> | null;
}

interface NodeSamples {
  /** Null for a standalone server. */
  node: number | null;
  samples: Sample[];
}

interface Response extends NodeSamples {
  interval_ms: number;
  peers?: NodeSamples[];
  silent_nodes?: number[];
}

export interface History {
  intervalMs: number;
  nodes: NodeSamples[];
  silentNodes: number[];
  /** Every node that responds has reported until then. Undefined without samples. */
  untilMs?: number;
}

const historyMs = 3_600_000;

/** Asks only for the samples after those that it has. */
export async function extendHistory(known: History | undefined, signal: AbortSignal): Promise<History> {
  const query = { after_ms: known?.untilMs, peers: "true" };
  const { peers = [], silent_nodes = [], ...own } = await admin.get<Response>("traffic", query, signal);
  const nodes = new Map(known?.nodes.map(({ node, samples }) => [node, samples]));
  const ends: number[] = [];
  for (const { node, samples: added } of [own, ...peers]) {
    const kept = nodes.get(node) ?? [];
    const all = [...kept, ...added.filter((sample) => sample.end_ms > (kept.at(-1)?.end_ms ?? 0))];
    const end = all.at(-1)?.end_ms;
    if (end === undefined) continue;
    ends.push(end);
    nodes.set(
      node,
      all.filter((sample) => sample.end_ms > end - historyMs),
    );
  }
  return {
    intervalMs: own.interval_ms,
    nodes: [...nodes].map(([node, samples]) => ({ node, samples })),
    silentNodes: silent_nodes,
    untilMs: ends.length > 0 ? Math.min(...ends) : undefined,
  };
}

export interface Point {
  ms: number;
  /** Each node's sample that covers this moment. None where the servers were down. */
  samples: Sample[];
}

/** The nodes sample at different moments, so the points are at multiples of the interval. */
export function pointsOf({ nodes, intervalMs, untilMs = 0 }: History): Point[] {
  const points: Point[] = [];
  for (let ms = Math.ceil((untilMs - historyMs) / intervalMs) * intervalMs; ms <= untilMs; ms += intervalMs) {
    const covers = (sample: Sample) => sample.end_ms - sample.duration_ms <= ms && ms <= sample.end_ms;
    const samples = nodes.flatMap((node) => node.samples.find(covers) ?? []);
    if (samples.length > 0 || points.length > 0) points.push({ ms, samples });
  }
  return points;
}

export function rateAt({ samples }: Point, count: Count): number | null {
  if (samples.length === 0) return null;
  return samples.reduce((sum, sample) => sum + (1000 * sample[count]) / Math.max(sample.duration_ms, 1), 0);
}

/** That of the slowest node, because quantiles cannot be summed. */
export function latencyAt({ samples }: Point, quantile: Quantile): number | null {
  const known = samples.flatMap((sample) => sample.latency_ms?.[quantile] ?? []);
  return known.length > 0 ? Math.max(...known) : null;
}
