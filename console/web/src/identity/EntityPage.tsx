import { Button } from "@mantine/core";
import { Link } from "wouter";

import {
  admin,
  CodeBlock,
  Facts,
  formatDuration,
  href,
  isUsable,
  navigate,
  PageHeader,
  Panel,
  PanelGrid,
  QueryState,
  Time,
  useAdmin,
  UserText,
  useSession,
  visibleText,
} from "../shared";
import { AddKeyDialog } from "./AddKeyDialog";
import { capitalised, type EntityDetails, type Kind, pageOf, pathOf, useChanged } from "./api";
import { ConfirmButton, EnabledBadge } from "./buttons";
import { DocumentPanel } from "./DocumentPanel";
import { GrantsPanel, useGrants } from "./Grants";
import { KeyTable } from "./KeyTable";
import { readablePolicy } from "./policyText";
import { AttachedPolicies, GroupsOfUser, MembersOfGroup } from "./Relations";
import { CreateButton } from "./SecretDialog";

const consequences: Record<Kind, { disable: string; enable: string; remove: string }> = {
  user: {
    disable: "All keys and sessions of the user are rejected until you enable it again.",
    enable: "The user's keys are accepted again.",
    remove: "The user's access keys and service accounts are removed with it. This cannot be undone.",
  },
  group: {
    disable: "The group's policies stop applying to its members, including their Deny statements.",
    enable: "The group's policies apply to its members again.",
    remove: "The group's policies stop applying to its members. The users stay. This cannot be undone.",
  },
  role: {
    disable: "Nobody can assume the role, and its sessions are rejected until you enable it again.",
    enable: "The role can be assumed again.",
    remove: "All sessions of the role end. This cannot be undone.",
  },
};

interface EntityProps {
  kind: Kind;
  entity: EntityDetails;
}

function Actions({ kind, entity: { name, enabled } }: EntityProps) {
  const changed = useChanged();
  const session = useSession();
  const path = pathOf(`${kind}s`, name);
  const toggle = async () => {
    await admin.post(path, undefined, { enabled: !enabled });
    await changed(`${enabled ? "Disabled" : "Enabled"} the ${kind} ${name}.`);
  };
  const remove = async () => {
    await admin.delete(path);
    navigate(pageOf(`${kind}s`), { replace: true });
    await changed(`Removed the ${kind} ${name}.`);
  };
  return (
    <>
      {kind !== "group" && isUsable(session, "explain") && (
        <Button variant="default" component={Link} href={href("/identity/explain", { [kind]: name })}>
          Explain a request
        </Button>
      )}
      <ConfirmButton
        label={enabled ? "Disable" : "Enable"}
        subject={name}
        danger={enabled}
        right={`firn:Change${capitalised(kind)}`}
        onConfirm={toggle}
      >
        {consequences[kind][enabled ? "disable" : "enable"]}
      </ConfirmButton>
      <ConfirmButton
        label="Remove"
        subject={name}
        variant="light"
        color="red"
        typeToConfirm={name}
        right={`firn:Remove${capitalised(kind)}`}
        onConfirm={remove}
      >
        {consequences[kind].remove}
      </ConfirmButton>
    </>
  );
}

/** Those that do not appear as grants. */
function InlinePolicies({ kind, entity }: EntityProps) {
  const { review, query } = useGrants(kind, entity.name);
  const granted = query.data?.grants.filter((grant) => grant.kind === kind).map(({ policy }) => policy) ?? [];
  const policies = Object.entries(entity.inline_policies).filter(([name]) => !granted.includes(name));
  if (policies.length === 0 || (review !== false && query.isPending)) return null;
  return (
    <Panel title="Inline policies" description="These apply too. Change them through the IAM API.">
      {policies.map(([name, document]) => (
        <div key={name}>
          <UserText text={name} />
          <CodeBlock label={`inline policy ${visibleText(name)}`} code={readablePolicy(document)} />
        </div>
      ))}
    </Panel>
  );
}

function Details({ kind, entity }: EntityProps) {
  const saveTrust = (trust_policy: string) => admin.post(pathOf("roles", entity.name), undefined, { trust_policy });
  return (
    <>
      <Panel>
        <Facts
          items={[
            ["Status", <EnabledBadge enabled={entity.enabled} />],
            ["ARN", <UserText text={entity.arn} mono />],
            ["Created", <Time ms={entity.created_unix_ms} />],
            !!entity.max_session_seconds && ["Longest session", formatDuration(entity.max_session_seconds * 1000)],
            !!entity.boundary && ["Permissions boundary", <UserText text={entity.boundary} mono />],
          ]}
        />
      </Panel>
      <GrantsPanel kind={kind} name={entity.name} />
      <PanelGrid>
        <AttachedPolicies kind={kind} entity={entity} />
        {kind === "user" && <GroupsOfUser user={entity} />}
        {kind === "group" && <MembersOfGroup group={entity} />}
        {kind === "role" && (
          <DocumentPanel
            title="Trust policy"
            description="Says who may assume the role."
            document={entity.trust_policy ?? ""}
            edit={{ right: "firn:ChangeRole", save: saveTrust }}
          />
        )}
      </PanelGrid>
      {entity.keys && (
        <Panel
          title="Access keys"
          actions={
            <CreateButton
              label="Create key"
              right="firn:AddKey"
              dialog={(props) => <AddKeyDialog user={entity.name} {...props} />}
            />
          }
        >
          <KeyTable keys={entity.keys} />
        </Panel>
      )}
      <InlinePolicies kind={kind} entity={entity} />
    </>
  );
}

export function EntityPage({ kind, name }: { kind: Kind; name: string }) {
  const query = useAdmin<EntityDetails>(pathOf(`${kind}s`, name));
  return (
    <>
      <PageHeader
        manual="identity.md"
        title={name}
        crumbs={[
          { label: "Identity", href: "/identity" },
          { label: `${capitalised(kind)}s`, href: pageOf(`${kind}s`) },
        ]}
        actions={query.isSuccess && <Actions kind={kind} entity={query.data} />}
      />
      <QueryState query={query} right={`firn:Get${capitalised(kind)}`}>
        {(entity) => <Details kind={kind} entity={entity} />}
      </QueryState>
    </>
  );
}
