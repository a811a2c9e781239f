import { Button, NativeSelect, Stack, Text, TextInput } from "@mantine/core";
import { useQueryClient } from "@tanstack/react-query";
import { useState } from "react";

import {
  admin,
  type Column,
  ConfirmDialog,
  DataTable,
  FormDialog,
  notify,
  Panel,
  QueryState,
  useAdmin,
  UserText,
  visibleText,
} from "../../shared";
import { grantTargets, qualifiedName, type TableName } from "../data/names";
import { Paged } from "../Paged";
import type { TabProps } from "./tab";

const REVIEW_RIGHT = "firn:ReviewAccess";

interface Holder {
  kind: string;
  name: string;
}

interface Grant extends Holder {
  level: string;
  target: string;
}

interface Access extends Holder {
  account: string;
  right: string;
  via: string;
  source: string;
  conditional: boolean;
}

const holderColumn: Column<Holder & { account?: string }> = {
  header: "Who",
  cell: ({ kind, name, account }) => (
    <>
      <UserText text={name} />{" "}
      <Text span c="dimmed" size="sm">
        <UserText text={account && account !== "default" ? `${kind} in ${account}` : kind} />
      </Text>
    </>
  ),
};

const WAYS: Record<string, string> = { s3: ", through S3", catalog: ", through the catalog" };

const ACCESS_COLUMNS: Column<Access>[] = [
  holderColumn,
  { header: "Right", cell: ({ right, via }) => right + (WAYS[via] ?? "") },
  { header: "By", cell: (row) => <UserText text={row.source + (row.conditional ? ", under conditions" : "")} /> },
];

function ShareDialog({ table, onClose }: { table: TableName; onClose: () => void }) {
  const targets = grantTargets(table);
  const [grant, setGrant] = useState<Grant>({ kind: "group", name: "", level: "read", target: targets[0] });
  const field = (name: keyof Grant) => ({
    value: grant[name],
    onChange: (event: { currentTarget: { value: string } }) =>
      setGrant({ ...grant, [name]: event.currentTarget.value }),
  });
  const client = useQueryClient();
  const share = async () => {
    const { kind, name, level, target } = grant;
    const body = { [kind]: name.trim(), level, target };
    const { scope, warnings } = await admin.post<{ scope: string; warnings: string[] }>("grants", undefined, body);
    notify([`Granted ${level} access to ${scope}.`, ...warnings].join(" "));
    await client.invalidateQueries({ queryKey: ["admin"] });
  };
  const labels = ["This table", "All tables of its namespace", "All tables of its warehouse"];
  return (
    <FormDialog opened onClose={onClose} title="Share" submitLabel="Grant" onSubmit={share} right="firn:GrantAccess">
      <NativeSelect label="With a" data={["group", "user", "role"]} {...field("kind")} />
      <TextInput label="Name" required data-autofocus {...field("name")} />
      <NativeSelect label="Level" data={["read", "write", "admin"]} {...field("level")} />
      <NativeSelect
        label="Covers"
        data={targets.map((value, i) => ({ value, label: labels[i] ?? "" }))}
        {...field("target")}
      />
    </FormDialog>
  );
}

function RevokeDialog({ grant: { kind, name, level, target }, onClose }: { grant: Grant; onClose: () => void }) {
  const client = useQueryClient();
  const revoke = async () => {
    await admin.post("grants/revoke", undefined, { [kind]: name, target });
    await client.invalidateQueries({ queryKey: ["admin"] });
  };
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title="Revoke the grant?"
      confirmLabel="Revoke"
      onConfirm={revoke}
      right="firn:RevokeAccess"
    >
      <UserText text={`The ${kind} ${name} loses its ${level} grant for ${target}. Its other rights still apply.`} />
    </ConfirmDialog>
  );
}

function GrantsPanel({ table }: { table: TableName }) {
  const [dialog, setDialog] = useState<Grant | "share">();
  const query = useAdmin<{ grants: Grant[] }>("grants", { target: grantTargets(table)[0] });
  const close = () => setDialog(undefined);
  const columns: Column<Grant>[] = [
    holderColumn,
    { header: "Level", cell: ({ level }) => level },
    { header: "Target", cell: ({ target }) => <UserText text={target} /> },
    {
      header: "Action",
      cell: (grant) => (
        <Button
          variant="default"
          size="xs"
          aria-label={visibleText(`Revoke ${grant.target} from ${grant.name}`)}
          onClick={() => setDialog(grant)}
        >
          Revoke
        </Button>
      ),
    },
  ];
  return (
    <Panel title="Grants" actions={<Button onClick={() => setDialog("share")}>Share</Button>}>
      <QueryState query={query} right={REVIEW_RIGHT}>
        {({ grants }) => (
          <Paged label="grants" rows={grants} resetOn={table.name}>
            {(rows) => (
              <DataTable
                label="Grants"
                rows={rows}
                rowKey={(_, index) => index}
                columns={columns}
                empty="No grant covers this table."
              />
            )}
          </Paged>
        )}
      </QueryState>
      {dialog === "share" ? (
        <ShareDialog table={table} onClose={close} />
      ) : (
        dialog && <RevokeDialog grant={dialog} onClose={close} />
      )}
    </Panel>
  );
}

export function AccessTab({ table }: TabProps) {
  const review = useAdmin<{ access: Access[]; warnings: string[] }>("tables/access", { table: qualifiedName(table) });
  const description = ["Besides the root keys that own the table.", ...(review.data?.warnings ?? [])].join(" ");
  return (
    <Stack>
      <GrantsPanel table={table} />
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
