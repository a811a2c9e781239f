import { Text } from "@mantine/core";

import { Cell } from "../../parquet/Cell";
import type { Outcome } from "../../parquet/worker";
import { DataTable, EmptyState, formatCount, Notice, Panel, plural, QueryState, UserText } from "../../shared";
import { currentSchema } from "../data/columns";
import { currentSnapshot } from "../data/snapshots";
import type { LoadedTable } from "../data/types";
import { useFirstRows } from "../rows/queries";
import type { FirstRows, Row } from "../rows/task";
import type { TabProps } from "./tab";

const NO_ROWS = "The table has no rows.";

function LeftOut({ result: { skipped, problem } }: { result: Outcome<FirstRows> }) {
  const lines = [...skipped].map(([reason, count]) => `${plural(count, "data file")}: ${reason}`);
  if (problem) lines.push(`The remaining files: ${problem}`);
  if (lines.length === 0) return null;
  return (
    <Notice tone="warning" title="The rows of some files are left out">
      {lines.map((line) => (
        <div key={line}>
          <UserText text={line} />
        </div>
      ))}
    </Notice>
  );
}

function describe({ rows, columns, isComplete, hasDeleteFiles }: FirstRows, columnCount: number): string {
  return [
    isComplete ? `The table has ${plural(rows.length, "row")}.` : `${plural(rows.length, "row")} of the table.`,
    hasDeleteFiles ? "Rows that delete files remove are not shown." : "",
    columns.length < columnCount ? `The first ${columns.length} of ${formatCount(columnCount)} columns.` : "",
  ].join(" ");
}

function Rows({ loaded }: { loaded: LoadedTable }) {
  const columnCount = currentSchema(loaded.metadata)?.fields.length ?? 0;
  const unknown = (
    <EmptyState title="The preview found no row to show.">
      It reads only the start of the table. Query the table with an engine.
    </EmptyState>
  );
  return (
    <QueryState query={useFirstRows(loaded)} right="s3tables:GetTableData">
      {(result) => (
        <>
          <LeftOut result={result} />
          <DataTable<Row>
            label="Rows"
            rows={result.rows}
            rowKey={(_, index) => index}
            columns={result.columns.map((name, index) => ({
              header: <Cell text={name} />,
              cell: (row) => <Cell text={row[index]} />,
            }))}
            maxHeight={600}
            empty={result.isComplete ? NO_ROWS : unknown}
          />
          {result.rows.length > 0 && (
            <Text size="sm" c="dimmed">
              {describe(result, columnCount)}
            </Text>
          )}
        </>
      )}
    </QueryState>
  );
}

export function RowsTab({ loaded }: TabProps) {
  return (
    <Panel title="First rows" description="From the current snapshot, starting with its newest manifest.">
      {currentSnapshot(loaded.metadata) ? <Rows loaded={loaded} /> : <EmptyState title={NO_ROWS} />}
    </Panel>
  );
}
