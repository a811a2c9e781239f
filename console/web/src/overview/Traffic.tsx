import { Text } from "@mantine/core";
import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import {
  admin,
  EmptyState,
  formatBytes,
  formatCount,
  formatDuration,
  isDenied,
  Panel,
  PanelGrid,
  QueryState,
  TimeSeriesChart,
} from "../shared";

interface Sample {
  end_ms: number;
  duration_ms: number;
  requests: number;
  client_errors: number;
  server_errors: number;
  received_bytes: number;
  sent_bytes: number;
  latency_ms: { p50: number; p90: number; p99: number } | null;
}

interface History {
  node: number | null;
  interval_ms: number;
  samples: Sample[];
}

const historyMs = 3_600_000;

/** Asks only for the samples after those that it has. */
async function extend(known: History | undefined, signal: AbortSignal): Promise<History> {
  const added = await admin.get<History>("traffic", { after_ms: known?.samples.at(-1)?.end_ms }, signal);
  if (!known) return added;
  // A load balancer may have chosen another node, whose history is its own.
  if (added.node !== known.node) return extend(undefined, signal);
  const samples = [...known.samples, ...added.samples];
  const oldest = (samples.at(-1)?.end_ms ?? 0) - historyMs;
  return { ...added, samples: samples.filter((sample) => sample.end_ms > oldest) };
}

export function useTraffic() {
  return useQuery({
    queryKey: ["admin", "traffic"],
    queryFn: ({ client, queryKey, signal }) => extend(client.getQueryData(queryKey), signal),
    refetchInterval: ({ state }) => !isDenied(state.error) && (state.data?.samples.length ? 10_000 : 3_000),
  });
}

/** The points to plot. A point without a sample breaks the lines where the server was down. */
function pointsOf({ samples, interval_ms: interval }: History): { ms: number; sample?: Sample }[] {
  return samples.flatMap((sample, index) => {
    const start = sample.end_ms - sample.duration_ms;
    const point = { ms: sample.end_ms, sample };
    return start - (samples[index - 1]?.end_ms ?? start) > interval ? [{ ms: start }, point] : [point];
  });
}

const bytesPerSecond = (bytes: number) => `${formatBytes(bytes)}/s`;
const perSecond = (rate: number) => `${rate < 100 ? Number(rate.toFixed(2)) : formatCount(rate)}/s`;

function Charts({ history }: { history: History }) {
  const points = pointsOf(history);
  const times = points.map((point) => point.ms);
  const rate = (field: Exclude<keyof Sample, "latency_ms">) =>
    points.map(({ sample }) => (sample?.duration_ms ? (1000 * sample[field]) / sample.duration_ms : null));
  const latency = (name: "p50" | "p90" | "p99") => points.map(({ sample }) => sample?.latency_ms?.[name] ?? null);
  const throughput = [
    { label: "Sent", values: rate("sent_bytes") },
    { label: "Received", values: rate("received_bytes") },
  ];
  const errors = [
    { label: "4xx", values: rate("client_errors"), tone: "warning" as const },
    { label: "5xx", values: rate("server_errors"), tone: "bad" as const },
  ];
  const requests = [{ label: "All", values: rate("requests") }, ...errors.filter(({ values }) => values.some(Boolean))];
  const latencies = (["p50", "p90", "p99"] as const).map((name) => ({ label: name, values: latency(name) }));
  const charts = [
    { label: "Throughput", series: throughput, format: bytesPerSecond, binary: true },
    { label: "Requests", series: requests, format: perSecond },
    { label: "Latency", series: latencies, format: formatDuration },
  ];
  return (
    <PanelGrid columnWidthMin={280}>
      {charts.map((chart) => (
        <div key={chart.label}>
          <Text component="h3" fw={600}>
            {chart.label}
          </Text>
          <TimeSeriesChart times={times} {...chart} />
        </div>
      ))}
    </PanelGrid>
  );
}

export function Traffic({ query }: { query: UseQueryResult<History> }) {
  const source = query.data?.node ? `to node ${query.data.node} only` : "to this server";
  return (
    <Panel title="Traffic" description={query.data && `S3 requests ${source}, for up to an hour`}>
      <QueryState query={query} right="firn:GetTraffic">
        {(history) =>
          history.samples.length > 0 ? (
            <Charts history={history} />
          ) : (
            <EmptyState title="No samples yet">
              The server has just started. It takes a sample every {formatDuration(history.interval_ms)}.
            </EmptyState>
          )
        }
      </QueryState>
    </Panel>
  );
}
