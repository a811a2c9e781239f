import type { UseQueryResult } from "@tanstack/react-query";
import type { ComponentType } from "react";

import { href, isDenied, isNotFound, PageHeader, PageTabs, QueryState, StatusBadge, UserText } from "../../shared";
import { healthOf } from "../data/jobs";
import { joinLevels, tableHref, type TableName } from "../data/names";
import { useTableMetadata, useTableStatus } from "../data/queries";
import type { LoadedTable, TableStatus } from "../data/types";
import { CompactButton, JobProgress, useCompaction } from "./Compaction";
import { ConnectTab } from "./ConnectTab";
import { MaintenanceTab } from "./MaintenanceTab";
import { PartitionsTab } from "./PartitionsTab";
import { PropertiesTab } from "./PropertiesTab";
import { SchemaTab } from "./SchemaTab";
import { SnapshotsTab } from "./SnapshotsTab";
import { SummaryTab } from "./SummaryTab";
import type { TabProps } from "./tab";

const TABS = new Map<string, { label: string; Tab: ComponentType<TabProps> }>([
  ["", { label: "Summary", Tab: SummaryTab }],
  ["schema", { label: "Schema", Tab: SchemaTab }],
  ["partitions", { label: "Partitions", Tab: PartitionsTab }],
  ["snapshots", { label: "Snapshots", Tab: SnapshotsTab }],
  ["maintenance", { label: "Maintenance", Tab: MaintenanceTab }],
  ["properties", { label: "Properties", Tab: PropertiesTab }],
  ["connect", { label: "Connect", Tab: ConnectTab }],
]);

function HealthLine({ status }: { status: TableStatus }) {
  const { tone, label, reason } = healthOf(status);
  return (
    <span role="group" aria-label="Health">
      <StatusBadge tone={tone}>{label}</StatusBadge> <UserText text={reason} />
    </span>
  );
}

interface ContentProps {
  table: TableName;
  tab: string;
  status: UseQueryResult<TableStatus>;
  loaded: UseQueryResult<LoadedTable>;
}

function Content({ table, tab, status, loaded }: ContentProps) {
  // Its schedule and policy are worth showing even if the table cannot be loaded.
  if (tab === "maintenance") return <MaintenanceTab table={table} status={status} />;
  const Tab = TABS.get(tab)?.Tab ?? SummaryTab;
  return (
    <QueryState query={loaded} right="s3tables:GetTableMetadataLocation">
      {(data) => <Tab table={table} status={status} loaded={data} />}
    </QueryState>
  );
}

export function TablePage({ table, tab }: { table: TableName; tab: string }) {
  const status = useTableStatus(table);
  const loaded = useTableMetadata(table);
  const compaction = useCompaction(table);
  const known = isDenied(status.error) || isNotFound(status.error) ? undefined : status.data;
  const current = TABS.has(tab) ? tab : "";
  const { warehouse } = table;
  const namespace = joinLevels(table.namespace);
  return (
    <>
      <PageHeader
        title={table.name}
        crumbs={[
          { label: "Tables", href: "/tables" },
          { label: warehouse, href: href("/tables", { warehouse }) },
          { label: namespace, href: href("/tables", { warehouse, namespace }) },
        ]}
        description={known && <HealthLine status={known} />}
        actions={known && <CompactButton compaction={compaction} />}
      />
      <JobProgress compaction={compaction} running={known?.running} />
      <PageTabs
        label="Parts of the table"
        tabs={[...TABS].map(([id, { label }]) => ({
          label,
          href: tableHref(table, id || undefined),
          active: id === current,
        }))}
      />
      <Content table={table} tab={current} status={status} loaded={loaded} />
    </>
  );
}
