import { Text } from "@mantine/core";

import { isDenied, PageHeader, QueryState } from "../shared";
import { Drives, Nodes } from "./Hardware";
import { Health } from "./Health";
import { Jobs, useJobs } from "./Jobs";
import { Recovery } from "./Recovery";
import { Start } from "./Start";
import { useStatus } from "./status";
import { Totals, useUsage } from "./Summary";
import { Traffic, useTraffic } from "./Traffic";

function Sections() {
  const [statusQuery, usage, traffic, jobs] = [useStatus(), useUsage(), useTraffic(), useJobs()] as const;
  if (isDenied(statusQuery.error)) {
    return (
      <>
        <Start />
        <Text c="dimmed">
          The server's health and capacity are not shown. That needs the right <code>firn:GetStatus</code>.
        </Text>
        {usage.data && <Totals usage={usage} />}
        {traffic.data && <Traffic query={traffic} />}
        {jobs.data && <Jobs query={jobs} />}
      </>
    );
  }
  return (
    <QueryState query={statusQuery}>
      {(status) => (
        <>
          {/* An old "all is well" must not stay on the screen while the server is down. */}
          {!statusQuery.error && <Health problems={status.problems} />}
          <Totals status={status} usage={usage} />
          <Traffic query={traffic} />
          <Recovery status={status} />
          {status.nodes && <Nodes nodes={status.nodes} />}
          <Drives status={status} />
          <Jobs query={jobs} />
        </>
      )}
    </QueryState>
  );
}

export function Overview() {
  return (
    <>
      <PageHeader title="Overview" />
      <Sections />
    </>
  );
}
