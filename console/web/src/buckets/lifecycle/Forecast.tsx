import { Button, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";

import {
  admin,
  type Column,
  DataTable,
  formatBytes,
  formatCount,
  Notice,
  Panel,
  plural,
  QueryState,
  segment,
  Time,
  UserText,
} from "../../shared";

interface Action {
  action: string;
  tier?: string;
  count: number;
  bytes: number;
  due_now: number;
  first_unix_ms: number;
}

interface Check {
  rules: { id: string; actions: Action[] }[];
  examined_versions: number;
  table_versions: number;
  sample: boolean;
  paused: boolean;
  warnings: string[];
  notes: string[];
}

const NAMES: Record<string, string> = {
  expire_current: "Expire",
  expire_noncurrent: "Delete older versions",
  remove_marker: "Remove delete markers",
  abort_upload: "Abort uploads",
};

const COLUMNS: Column<Action & { id: string }>[] = [
  { header: "Rule", cell: ({ id }) => <UserText text={id} /> },
  {
    header: "Action",
    cell: ({ action, tier }) => (action === "transition" ? `Move to ${tier}` : (NAMES[action] ?? action)),
  },
  { header: "Count", align: "right", cell: ({ count }) => formatCount(count) },
  { header: "Size", align: "right", cell: ({ bytes }) => formatBytes(bytes) },
  { header: "Due now", align: "right", wide: true, cell: ({ due_now }) => formatCount(due_now) },
  { header: "First due", wide: true, cell: (row) => (row.due_now > 0 ? "now" : <Time ms={row.first_unix_ms} />) },
];

function Result({ check }: { check: Check }) {
  const paused = check.paused ? ["Lifecycle is paused on this node, because its clock may be wrong."] : [];
  const notice = (tone: "warning" | "info") => (text: string) => (
    <Notice key={text} tone={tone}>
      <UserText text={text} />
    </Notice>
  );
  return (
    <>
      {[...paused, ...check.warnings].map(notice("warning"))}
      {check.notes.map(notice("info"))}
      <DataTable
        label="Upcoming actions"
        rows={check.rules.flatMap(({ id, actions }) => actions.map((action) => ({ ...action, id })))}
        rowKey={(_, index) => index}
        columns={COLUMNS}
        empty="Nothing is pending"
      />
      <Text size="sm" c="dimmed">
        Examined {plural(check.examined_versions, "version")}
        {check.sample && ", which are only the first under each prefix"}.{" "}
        {check.table_versions > 0 && `Not counted: ${plural(check.table_versions, "version")} that tables need.`}
      </Text>
    </>
  );
}

/** The check reads up to 100,000 versions, so it runs only on request. */
export function Forecast({ bucket }: { bucket: string }) {
  const check = useMutation({ mutationFn: () => admin.get<Check>(`lifecycle/${segment(bucket)}`) });
  const button = (
    <Button variant="default" size="xs" onClick={() => check.mutate()}>
      Check rules
    </Button>
  );
  return (
    <Panel
      title="Upcoming actions"
      description="Counts the versions that each rule will expire or move."
      actions={button}
    >
      {!check.isIdle && (
        <QueryState query={{ ...check, refetch: () => check.mutate() }} right="firn:CheckLifecycle">
          {(data) => <Result check={data} />}
        </QueryState>
      )}
    </Panel>
  );
}
