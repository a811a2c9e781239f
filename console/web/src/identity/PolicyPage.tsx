import { Text } from "@mantine/core";

import {
  admin,
  FilteredTable,
  navigate,
  Notice,
  PageHeader,
  Panel,
  PanelGrid,
  QueryState,
  useAdmin,
  UserText,
} from "../shared";
import { capitalised, type Kind, pageOf, pathOf, type PolicyDetails, useChanged } from "./api";
import { ConfirmButton, DialogButton } from "./buttons";
import { DocumentPanel } from "./DocumentPanel";
import { AddPolicyDialog } from "./PolicyList";
import { readablePolicy } from "./policyText";
import { RecordLink } from "./RecordLink";

function Actions({ policy: { name, document, built_in } }: { policy: PolicyDetails }) {
  const changed = useChanged();
  const remove = async () => {
    await admin.delete(pathOf("policies", name));
    navigate(pageOf("policies"), { replace: true });
    await changed(`Removed the policy ${name}.`);
  };
  return (
    <>
      <DialogButton
        label="Duplicate"
        right="firn:AddPolicy"
        dialog={(close) => <AddPolicyDialog initial={readablePolicy(document)} onClose={close} />}
      />
      {!built_in && (
        <ConfirmButton
          label="Remove"
          subject={name}
          variant="light"
          color="red"
          right="firn:RemovePolicy"
          onConfirm={remove}
        >
          The policy must not be attached to any user, group or role. This cannot be undone.
        </ConfirmButton>
      )}
    </>
  );
}

function Attachments({ holders }: { holders: string[] }) {
  return (
    <Panel title="Attached to">
      <FilteredTable
        label="Attachments"
        rows={holders.map((holder) => holder.split("/") as [Kind, string])}
        rowKey={(row) => row.join("/")}
        searchText={([, name]) => name}
        columns={[
          { header: "Name", cell: ([kind, name]) => <RecordLink collection={`${kind}s`} name={name} /> },
          { header: "Type", cell: ([kind]) => capitalised(kind) },
        ]}
        empty={
          <Text size="sm" c="dimmed">
            Nobody. Attach it on the page of a user, group or role.
          </Text>
        }
      />
    </Panel>
  );
}

export function PolicyPage({ name }: { name: string }) {
  const path = pathOf("policies", name);
  const query = useAdmin<PolicyDetails>(path);
  const save = (document: string) => admin.put(path, undefined, { document, replace: true });
  return (
    <>
      <PageHeader
        manual="policies.md"
        title={name}
        crumbs={[
          { label: "Identity", href: "/identity" },
          { label: "Policies", href: pageOf("policies") },
        ]}
        description={query.isSuccess && <UserText text={query.data.arn} mono />}
        actions={query.isSuccess && <Actions policy={query.data} />}
      />
      {query.data?.warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          <UserText text={warning} />
        </Notice>
      ))}
      <QueryState query={query} right="firn:GetPolicy">
        {(policy) => (
          <PanelGrid>
            <DocumentPanel
              title="Document"
              description={
                policy.built_in
                  ? "This policy is built in. Duplicate it to make your own."
                  : policy.dialect === "minio" && "MinIO's rules decide this policy, because of its Id."
              }
              document={policy.document}
              edit={policy.built_in ? undefined : { right: "firn:AddPolicy", save }}
            />
            <Attachments holders={policy.attached_to} />
          </PanelGrid>
        )}
      </QueryState>
    </>
  );
}
