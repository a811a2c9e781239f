import { Stack } from "@mantine/core";

import { type Column, DataTable, Panel, QueryState, useAdmin, UserText } from "../../shared";
import { qualifiedName } from "../data/names";
import { Paged } from "../Paged";
import { GrantsPanel, type Holder, holderColumn, REVIEW_RIGHT } from "./GrantsPanel";
import type { TabProps } from "./tab";

interface Access extends Holder {
  account: string;
  right: string;
  via: string;
  source: string;
  conditional: boolean;
}

const WAYS: Record<string, string> = { s3: ", through S3", catalog: ", through the catalog" };

const ACCESS_COLUMNS: Column<Access>[] = [
  holderColumn,
  { header: "Right", cell: ({ right, via }) => right + (WAYS[via] ?? "") },
  { header: "By", cell: (row) => <UserText text={row.source + (row.conditional ? ", under conditions" : "")} /> },
];

export function AccessTab({ table }: TabProps) {
  const review = useAdmin<{ access: Access[]; warnings: string[] }>("tables/access", { table: qualifiedName(table) });
  const description = ["Besides the root keys that own the table.", ...(review.data?.warnings ?? [])].join(" ");
  return (
    <Stack>
      <GrantsPanel place={table} />
      <Panel title="Who can read or write" description={description}>
        <QueryState query={review} right={REVIEW_RIGHT}>
          {({ access }) => (
            <Paged label="rights" rows={access.filter(({ source }) => source !== "owner")} resetOn={table.name}>
              {(rows) => (
                <DataTable
                  label="Rights"
                  rows={rows}
                  rowKey={(_, index) => index}
                  columns={ACCESS_COLUMNS}
                  empty="Nobody else."
                />
              )}
            </Paged>
          )}
        </QueryState>
      </Panel>
    </Stack>
  );
}
