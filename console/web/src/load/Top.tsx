import { NativeSelect } from "@mantine/core";
import { useInputState } from "@mantine/hooks";

import {
  bytesPerSecond,
  type Column,
  DataTable,
  Notice,
  Panel,
  perSecond,
  QueryState,
  useAdmin,
  UserText,
} from "../shared";

const names = { user: "User", access_key: "Key", bucket: "Bucket", operation: "Operation" };
type Name = keyof typeof names;

interface Row extends Partial<Record<Name, string>> {
  requests_per_second: number;
  received_bytes_per_second: number;
  sent_bytes_per_second: number;
  delayed_per_second: number;
  rejected_per_second: number;
}

interface Load {
  duration_ms: number;
  rows: Row[];
  silent_nodes: number[];
}

const pollMs = 3_000;

const groupings = [
  { value: "", label: "Key, bucket and operation" },
  { value: "user", label: "User" },
  { value: "key", label: "Key" },
  { value: "bucket", label: "Bucket" },
  { value: "operation", label: "Operation" },
];

const rateColumns: Column<Row>[] = [
  { header: "Requests", cell: (row) => perSecond(row.requests_per_second), align: "right", nowrap: true },
  { header: "Received", cell: (row) => bytesPerSecond(row.received_bytes_per_second), align: "right", nowrap: true },
  { header: "Sent", cell: (row) => bytesPerSecond(row.sent_bytes_per_second), align: "right", nowrap: true },
  { header: "Delayed", cell: (row) => perSecond(row.delayed_per_second), align: "right", nowrap: true },
  { header: "SlowDown", cell: (row) => perSecond(row.rejected_per_second), align: "right", nowrap: true },
];

function Rows({ load: { rows, duration_ms, silent_nodes } }: { load: Load }) {
  const shown = (Object.keys(names) as Name[]).filter((name) => rows[0]?.[name] !== undefined);
  const columns = shown.map((name) => ({
    header: names[name],
    cell: (row: Row) => (row[name] ? <UserText text={row[name]} /> : "–"),
    nowrap: true,
  }));
  return (
    <>
      {silent_nodes.length > 0 && (
        <Notice tone="warning">These nodes did not report: {silent_nodes.join(", ")}.</Notice>
      )}
      <DataTable
        label="Busiest clients"
        rows={rows}
        rowKey={(row) => JSON.stringify(shown.map((name) => row[name]))}
        columns={[...columns, ...rateColumns]}
        empty={duration_ms < 1000 ? "Counting requests…" : "No requests"}
        maxHeight={480}
      />
    </>
  );
}

export function Top() {
  const [by, setBy] = useInputState("");
  const query = useAdmin<Load>("top", { by }, { refetchInterval: pollMs });
  return (
    <Panel
      title="Busiest clients"
      description="The last seconds of all nodes"
      actions={<NativeSelect aria-label="Sum by" data={groupings} value={by} onChange={setBy} />}
    >
      <QueryState query={query} right="firn:GetLoad">
        {(load) => <Rows load={load} />}
      </QueryState>
    </Panel>
  );
}
