import { useMutation, type UseQueryResult } from "@tanstack/react-query";
import { Combine } from "lucide-react";
import type { ComponentType } from "react";

import {
  ErrorNotice,
  isDenied,
  isNotFound,
  type ManualPage,
  PageHeader,
  PageTabs,
  QueryState,
  StatusBadge,
  useAllowed,
  UserText,
} from "../../shared";
import { healthOf } from "../data/jobs";
import { crumbsOf, need, tableHref, type TableName } from "../data/names";
import { STATUS_RIGHT, useTableHistory, useTableMetadata, useTableStatus } from "../data/queries";
import { useJobRequests } from "../data/requests";
import type { LoadedTable, TableStatus } from "../data/types";
import { TableActions } from "../manage/EntryActions";
import { useFilesDenied } from "../rows/queries";
import { AccessTab } from "./AccessTab";
import { ConnectTab } from "./ConnectTab";
import { REVIEW_RIGHT } from "./GrantsPanel";
import { JobButton, JobProgress } from "./JobProgress";
import { MaintenanceTab } from "./MaintenanceTab";
import { PartitionsTab } from "./PartitionsTab";
import { PropertiesTab } from "./PropertiesTab";
import { RowsTab } from "./RowsTab";
import { SchemaTab } from "./SchemaTab";
import { SnapshotsTab } from "./SnapshotsTab";
import { SummaryTab } from "./SummaryTab";
import type { TabProps } from "./tab";

const TABS = new Map<string, { label: string; Tab: ComponentType<TabProps>; manual?: ManualPage }>([
  ["", { label: "Summary", Tab: SummaryTab }],
  ["rows", { label: "Rows", Tab: RowsTab }],
  ["schema", { label: "Schema", Tab: SchemaTab }],
  ["partitions", { label: "Partitions", Tab: PartitionsTab }],
  ["snapshots", { label: "Snapshots", Tab: SnapshotsTab, manual: "tables/cleanup.md" }],
  ["maintenance", { label: "Maintenance", Tab: MaintenanceTab, manual: "tables/maintenance.md" }],
  ["properties", { label: "Properties", Tab: PropertiesTab }],
  ["access", { label: "Access", Tab: AccessTab, manual: "teams.md" }],
  ["connect", { label: "Connect", Tab: ConnectTab, manual: "tables/engines.md" }],
]);

function HealthLine({ status }: { status: TableStatus }) {
  const { tone, label, reason } = healthOf(status);
  return (
    <span role="group" aria-label="Health">
      <StatusBadge tone={tone}>{label}</StatusBadge> <UserText text={reason} />
    </span>
  );
}

interface ContentProps extends Omit<TabProps, "loaded"> {
  tab: string;
  isOffered: boolean;
  loaded: UseQueryResult<LoadedTable>;
}

function Content({ tab, isOffered, loaded, ...props }: ContentProps) {
  // Its schedule and policy are worth showing even if the table cannot be loaded.
  if (tab === "maintenance") {
    return isOffered ? <MaintenanceTab {...props} /> : <ErrorNotice error={props.status.error} right={STATUS_RIGHT} />;
  }
  const Tab = TABS.get(tab)?.Tab ?? SummaryTab;
  return (
    <QueryState query={loaded} right="s3tables:GetTableMetadataLocation">
      {(data) => <Tab {...props} loaded={data} />}
    </QueryState>
  );
}

/** The tabs in which the user may read something. Another tab still opens by its address, and names the right. */
function useOfferedTabs(table: TableName, status: TabProps["status"], loaded: ContentProps["loaded"]): string[] {
  const history = useTableHistory(table, isDenied(status.error));
  const filesDenied = useFilesDenied(loaded.data);
  const may = useAllowed({ review: need(REVIEW_RIGHT, table) });
  return [...TABS.keys()].filter((tab) => {
    if (tab === "access") return may.review && status.isSuccess && !!loaded.data?.built_in;
    if (tab === "maintenance") return !isDenied(status.error) || history.isSuccess;
    return !isDenied(loaded.error) && !(tab === "rows" && filesDenied);
  });
}

export function TablePage({ table, tab }: { table: TableName; tab: string }) {
  const status = useTableStatus(table);
  const loaded = useTableMetadata(table);
  const jobs = useJobRequests(table);
  const compaction = useMutation({ mutationFn: () => jobs.start("compact") });
  const known = isDenied(status.error) || isNotFound(status.error) ? undefined : status.data;
  const offered = useOfferedTabs(table, status, loaded);
  const current = tab !== "" && TABS.has(tab) ? tab : (offered[0] ?? "");
  const compact = (
    <JobButton job="compact" jobs={jobs} leftSection={<Combine size={16} />} onClick={() => compaction.mutate()}>
      Compact now
    </JobButton>
  );
  // A table whose metadata is lost can still be dropped.
  const isBuiltIn = loaded.error ? known?.fully_pinned !== undefined : loaded.data?.built_in;
  const actions = (
    <>
      {isBuiltIn && <TableActions table={table} metadata={loaded.data?.metadata} />}
      {known && compact}
    </>
  );
  return (
    <>
      <PageHeader
        title={table.name}
        crumbs={crumbsOf(table)}
        description={known && <HealthLine status={known} />}
        actions={actions}
        manual={TABS.get(current)?.manual ?? "console.md#tables"}
      />
      <ErrorNotice error={compaction.error} right="firn:CompactTable" />
      <JobProgress jobs={jobs} running={known?.running} />
      <PageTabs
        label="Parts of the table"
        tabs={[...TABS]
          .filter(([id]) => offered.includes(id))
          .map(([id, { label }]) => ({
            label,
            href: tableHref(table, id || undefined),
            active: id === current,
          }))}
      />
      <Content
        table={table}
        tab={current}
        isOffered={offered.includes(current)}
        status={status}
        loaded={loaded}
        jobs={jobs}
      />
    </>
  );
}
