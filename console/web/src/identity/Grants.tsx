import { Text } from "@mantine/core";

import { admin, type Column, FilteredTable, Panel, QueryState, useAdmin, useAllowed, UserText } from "../shared";
import { capitalised, type Kind, useChanged } from "./api";
import { ConfirmButton, DialogButton, inRow } from "./buttons";
import { GrantDialog } from "./GrantDialog";
import { RecordLink } from "./RecordLink";

interface Grant {
  /** The holder, which may be a group of the user in question. */
  kind: Kind;
  name: string;
  enabled: boolean;
  level: string;
  target: string;
  scope: string;
  /** The name of the inline policy that stores the grant. */
  policy: string;
}

/** The grants of a user, group or role. A user's include those of its groups. */
export function useGrants(kind: Kind, name: string) {
  const { review } = useAllowed({ review: { action: "firn:ReviewAccess", within: "some" } });
  return { review, query: useAdmin<{ grants: Grant[] }>("grants", { [kind]: name }, { enabled: review === true }) };
}

function RevokeButton({ grant: { kind, name, level, target, scope } }: { grant: Grant }) {
  const changed = useChanged();
  const revoke = async () => {
    const { warnings = [] } = await admin.post<{ warnings?: string[] }>("grants/revoke", undefined, {
      [kind]: name,
      target,
    });
    await changed([`Revoked the grant for ${scope}.`, ...warnings].join(" "));
  };
  return (
    <ConfirmButton {...inRow} label="Revoke" subject={target} right="firn:RevokeAccess" onConfirm={revoke}>
      <UserText text={`The ${kind} ${name} loses ${level} access to ${scope}. Its other rights still apply.`} />
    </ConfirmButton>
  );
}

function Target({ grant }: { grant: Grant }) {
  return (
    <>
      <UserText text={grant.target} mono />
      <Text component="div" size="xs" c="dimmed">
        <UserText text={capitalised(grant.scope)} />
      </Text>
    </>
  );
}

function FromGroup({ grant }: { grant: Grant }) {
  return (
    <>
      From the {!grant.enabled && "disabled "}group <RecordLink collection="groups" name={grant.name} />
    </>
  );
}

export function GrantsPanel({ kind, name }: { kind: Kind; name: string }) {
  const { review, query } = useGrants(kind, name);
  const columns: Column<Grant>[] = [
    { header: "Level", cell: ({ level }) => capitalised(level) },
    { header: "Target", cell: (grant) => <Target grant={grant} /> },
    {
      header: "Actions",
      hiddenHeader: true,
      align: "right",
      cell: (grant) => (grant.kind === kind ? <RevokeButton grant={grant} /> : <FromGroup grant={grant} />),
    },
  ];
  const add = (
    <DialogButton
      size="xs"
      label="Grant access"
      right="firn:GrantAccess"
      dialog={(close) => <GrantDialog kind={kind} name={name} onClose={close} />}
    />
  );
  if (review === false) return null;
  return (
    <Panel title="Grants" actions={add}>
      <QueryState query={query} right="firn:ReviewAccess">
        {({ grants }) => (
          <FilteredTable
            label="Grants"
            rows={grants}
            rowKey={(grant) => `${grant.kind}/${grant.name}/${grant.policy}`}
            searchText={(grant) => grant.target}
            columns={columns}
            empty="No grants"
          />
        )}
      </QueryState>
    </Panel>
  );
}
