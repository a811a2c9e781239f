import { useState } from "react";

import {
  admin,
  type Column,
  FilteredTable,
  FormDialog,
  navigate,
  Panel,
  QueryState,
  StatusBadge,
  Time,
  useAdmin,
} from "../shared";
import { checkName, pageOf, pathOf, type Policy, useChanged } from "./api";
import { DialogButton } from "./buttons";
import { CodeField, TextField } from "./fields";
import { examplePolicy } from "./policyText";
import { RecordLink } from "./RecordLink";

export function AddPolicyDialog({ initial, onClose }: { initial: string; onClose: () => void }) {
  const changed = useChanged();
  const [name, setName] = useState("");
  const [document, setDocument] = useState(initial);
  const submit = async () => {
    checkName(name);
    await admin.put(pathOf("policies", name), undefined, { document });
    navigate(pageOf("policies", name));
    await changed(`Added the policy ${name}.`);
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title="Add a policy"
      submitLabel="Add"
      onSubmit={submit}
      right="firn:AddPolicy"
      size="xl"
    >
      <TextField label="Name" required data-autofocus value={name} onChange={setName} />
      <CodeField
        label="Document"
        description="JSON in the policy language of AWS."
        required
        value={document}
        onChange={setDocument}
      />
    </FormDialog>
  );
}

const columns: Column<Policy>[] = [
  { header: "Name", cell: (row) => <RecordLink collection="policies" name={row.name} /> },
  {
    header: "Type",
    cell: (row) => (
      <StatusBadge tone={row.built_in ? "neutral" : "info"}>{row.built_in ? "Built in" : "Custom"}</StatusBadge>
    ),
  },
  { header: "Created", cell: (row) => !row.built_in && <Time ms={row.created_unix_ms} relative />, wide: true },
];

export function PolicyList() {
  const query = useAdmin<{ policies: Policy[] }>("policies");
  return (
    <Panel
      title="Policies"
      description="A policy allows or denies actions for the users, groups and roles that it is attached to."
      actions={
        <DialogButton
          variant="filled"
          label="Add policy"
          right="firn:AddPolicy"
          dialog={(close) => <AddPolicyDialog initial={examplePolicy} onClose={close} />}
        />
      }
    >
      <QueryState query={query} right="firn:ListPolicies">
        {({ policies }) => (
          <FilteredTable
            label="Policies"
            rows={[...policies].sort((a, b) => Number(a.built_in) - Number(b.built_in) || a.name.localeCompare(b.name))}
            rowKey={(row) => row.name}
            searchText={(row) => row.name}
            columns={columns}
          />
        )}
      </QueryState>
    </Panel>
  );
}
