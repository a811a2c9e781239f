import { type Column, EmptyState, FilteredTable, Panel, QueryState, Time, useAdmin } from "../shared";
import { AddEntityDialog } from "./AddEntityDialog";
import { capitalised, type Entity, type Kind } from "./api";
import { EnabledBadge } from "./buttons";
import { RecordLink, RecordLinks } from "./RecordLink";
import { CreateButton } from "./SecretDialog";

const descriptions: Record<Kind, string> = {
  user: "A user has access keys, and the rights of its own policies and those of its groups.",
  group: "The policies of a group apply to all its members.",
  role: "A role has policies but no keys. Those who assume it get temporary credentials.",
};

function columnsOf(kind: Kind): Column<Entity>[] {
  const groups: Column<Entity> = {
    header: "Groups",
    cell: (row) => <RecordLinks collection="groups" names={row.groups ?? []} />,
    wide: true,
  };
  return [
    { header: "Name", cell: (row) => <RecordLink collection={`${kind}s`} name={row.name} /> },
    { header: "Status", cell: (row) => <EnabledBadge enabled={row.enabled} /> },
    { header: "Attached policies", cell: (row) => <RecordLinks collection="policies" names={row.policies} /> },
    ...(kind === "user" ? [groups] : []),
    { header: "Created", cell: (row) => <Time ms={row.created_unix_ms} relative />, wide: true },
  ];
}

export function EntityList({ kind }: { kind: Kind }) {
  const query = useAdmin<Record<string, Entity[]>>(`${kind}s`);
  const title = `${capitalised(kind)}s`;
  return (
    <Panel
      title={title}
      description={descriptions[kind]}
      actions={
        <CreateButton
          label={`Add ${kind}`}
          right={`firn:Add${capitalised(kind)}`}
          dialog={(props) => <AddEntityDialog kind={kind} {...props} />}
        />
      }
    >
      <QueryState query={query} right={`firn:List${title}`}>
        {(list) => (
          <FilteredTable
            label={title}
            rows={list[`${kind}s`] ?? []}
            rowKey={(row) => row.name}
            searchText={(row) => [row.name, ...row.policies, ...(row.groups ?? [])].join("\n")}
            columns={columnsOf(kind)}
            empty={
              <EmptyState title={`No ${kind}s`}>
                {kind === "user" &&
                  "The root key can do everything. Give each person and engine a user with only the rights that it needs."}
              </EmptyState>
            }
          />
        )}
      </QueryState>
    </Panel>
  );
}
