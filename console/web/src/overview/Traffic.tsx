import { Text } from "@mantine/core";
import { useQuery, type UseQueryResult } from "@tanstack/react-query";

import {
  bytesPerSecond,
  EmptyState,
  formatDuration,
  isDenied,
  Panel,
  PanelGrid,
  perSecond,
  QueryState,
  TimeSeriesChart,
} from "../shared";
import { type Count, extendHistory, type History, latencyAt, pointsOf, type Quantile, rateAt } from "./trafficHistory";

export function useTraffic() {
  return useQuery({
    queryKey: ["admin", "traffic"],
    queryFn: ({ client, queryKey, signal }) => extendHistory(client.getQueryData(queryKey), signal),
    refetchInterval: ({ state }) => !isDenied(state.error) && (state.data?.untilMs ? 10_000 : 3_000),
  });
}

function Charts({ history }: { history: History }) {
  const points = pointsOf(history);
  const times = points.map((point) => point.ms);
  const rate = (count: Count) => points.map((point) => rateAt(point, count));
  const latency = (quantile: Quantile) => points.map((point) => latencyAt(point, quantile));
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
    {
      label: history.nodes.length > 1 ? "Latency of the slowest node" : "Latency",
      series: latencies,
      format: formatDuration,
    },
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

function sourceOf({ nodes, silentNodes }: History): string {
  if (silentNodes.length > 0) return `all nodes except ${silentNodes.join(", ")}, which did not report`;
  return nodes.length > 1 ? "all nodes" : "this server";
}

export function Traffic({ query }: { query: UseQueryResult<History> }) {
  return (
    <Panel title="Traffic" description={query.data && `S3 requests to ${sourceOf(query.data)}, for up to an hour`}>
      <QueryState query={query} right="firn:GetTraffic">
        {(history) =>
          history.untilMs ? (
            <Charts history={history} />
          ) : (
            <EmptyState title="No samples yet">
              The server has just started. It takes a sample every {formatDuration(history.intervalMs)}.
            </EmptyState>
          )
        }
      </QueryState>
    </Panel>
  );
}
