import { SimpleGrid } from "@mantine/core";

import { isDenied, PageHeader, PanelGrid, QueryState } from "../shared";
import { Backups } from "./Backups";
import { Connect } from "./Connect";
import { Drives, Nodes } from "./Hardware";
import { Health, Notices } from "./Health";
import { Jobs, useJobs } from "./Jobs";
import { Recovery } from "./Recovery";
import { Sites } from "./Sites";
import { Start } from "./Start";
import { useStatus, withoutConsequences } from "./status";
import { Totals, useUsage } from "./Summary";
import { Tables } from "./Tables";
import { Traffic, useTraffic } from "./Traffic";

function Sections() {
  const [statusQuery, usage, traffic, jobs] = [useStatus(), useUsage(), useTraffic(), useJobs()] as const;
  if (isDenied(statusQuery.error)) {
    return (
      <>
        <Start />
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
          {!statusQuery.error && <Health problems={withoutConsequences(status.problems)} />}
          <Notices notices={status.notices} />
          <Totals status={status} usage={usage} />
          <PanelGrid columnWidthMin={440}>
            <SimpleGrid cols={1} spacing={16} miw={0}>
              <Tables />
              <Backups status={status} />
            </SimpleGrid>
            <SimpleGrid cols={1} spacing={16} miw={0}>
              <Connect />
              <Sites isPaired={!!status.site} />
            </SimpleGrid>
          </PanelGrid>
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
      <PageHeader title="Overview" manual="console.md#overview" />
      <Sections />
    </>
  );
}
