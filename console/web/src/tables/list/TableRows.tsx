import { Skeleton, Text, VisuallyHidden } from "@mantine/core";
import { useQueries } from "@tanstack/react-query";
import type { ReactNode } from "react";

import {
  type Column,
  DataTable,
  errorMessage,
  formatBytes,
  formatCount,
  isDenied,
  StatusBadge,
  TextLink,
  Time,
  UserText,
  visibleText,
} from "../../shared";
import { ifVisible, loadFromCatalog } from "../data/catalog";
import { type Health, healthOf } from "../data/jobs";
import { tableHref } from "../data/names";
import { fetchStatus, STATUS_RIGHT } from "../data/queries";
import { summaryTotals, type Totals } from "../data/snapshots";
import type { ListedTable } from "./useTableList";

interface Summary extends Totals {
  updatedMs?: number;
  health: Health;
  /** The user may list the table, but not open it. */
  isClosed?: boolean;
}

async function summarize(table: ListedTable, signal: AbortSignal): Promise<Summary> {
  try {
    const status = await fetchStatus(table, signal);
    const { data_files: files, data_bytes: bytes, records } = status.files ?? {};
    return { files, bytes, records, updatedMs: status.updated_unix_ms, health: healthOf(status) };
  } catch (error) {
    if (!isDenied(error)) throw error;
  }
  const health: Health = { tone: "neutral", label: "Unknown", reason: `Health needs the right ${STATUS_RIGHT}.` };
  const metadata = (await ifVisible(loadFromCatalog(table, "refs", signal)))?.metadata;
  if (metadata) return { ...summaryTotals(metadata), updatedMs: metadata["last-updated-ms"], health };
  return { isClosed: true, health: { tone: "neutral", label: "Not shared", reason: "You can see only its name." } };
}

interface Row {
  table: ListedTable;
  summary: Summary | undefined;
}

function figure(name: keyof Omit<Summary, "health">, format: (value: number) => ReactNode) {
  return ({ summary }: Row) => {
    const value = summary?.[name];
    return summary && (value === undefined ? "–" : format(Number(value)));
  };
}

function HealthCell({ summary }: Row) {
  if (!summary) return <Skeleton height={18} width={70} data-loading />;
  const { tone, label, reason } = summary.health;
  return (
    <span title={visibleText(reason)}>
      <StatusBadge tone={tone}>{label}</StatusBadge>
    </span>
  );
}

function NameCell({ table, summary }: Row) {
  const name = (
    <>
      <UserText text={table.name} />
      <VisuallyHidden> in {visibleText(`${table.warehouse}/${table.namespaceText}`)}</VisuallyHidden>
    </>
  );
  return (
    <>
      {summary?.isClosed ? name : <TextLink href={tableHref(table)}>{name}</TextLink>}
      <Text size="xs" c="dimmed" hiddenFrom="sm" aria-hidden>
        <UserText text={`${table.warehouse}/${table.namespaceText}`} />
      </Text>
    </>
  );
}

function WarehouseCell({ table }: Row) {
  return (
    <>
      <UserText text={table.warehouse} /> {!table.builtIn && <StatusBadge tone="neutral">Other catalog</StatusBadge>}
    </>
  );
}

const COLUMNS: Column<Row>[] = [
  { header: "Table", cell: (row) => <NameCell {...row} /> },
  { header: "Namespace", cell: ({ table }) => <UserText text={table.namespaceText} />, wide: true },
  { header: "Warehouse", cell: (row) => <WarehouseCell {...row} />, wide: true },
  { header: "Files", cell: figure("files", formatCount), align: "right" },
  { header: "Size", cell: figure("bytes", formatBytes), align: "right" },
  { header: "Rows", cell: figure("records", formatCount), align: "right", wide: true },
  { header: "Changed", cell: figure("updatedMs", (ms) => <Time ms={ms} relative />), wide: true },
  { header: "Health", cell: (row) => <HealthCell {...row} /> },
];

/** Loads the figures of these tables only, because each needs the table's manifests. */
export function TableRows({ tables }: { tables: ListedTable[] }) {
  const summaries = useQueries({
    queries: tables.map((table) => ({
      queryKey: ["table-summary", table.qualified],
      queryFn: ({ signal }: { signal: AbortSignal }) => summarize(table, signal),
    })),
  });
  const rows = tables.map((table, index): Row => {
    const { data, error } = summaries[index] ?? {};
    return { table, summary: error ? { health: { tone: "bad", label: "Error", reason: errorMessage(error) } } : data };
  });
  return <DataTable label="Tables" rows={rows} rowKey={(row) => row.table.qualified} columns={COLUMNS} />;
}
