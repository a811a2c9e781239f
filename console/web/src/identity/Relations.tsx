// The policies, groups and members of a user, group or role.
import { Text } from "@mantine/core";
import { useState } from "react";

import { admin, FilteredTable, FormDialog, Panel } from "../shared";
import { capitalised, type EntityDetails, type Kind, pathOf, useChanged } from "./api";
import { ConfirmButton, DialogButton, inRow } from "./buttons";
import { NamePicker } from "./NamePicker";
import { RecordLink } from "./RecordLink";

interface Change<Names> {
  label: string;
  right: string;
  send: (names: Names) => Promise<unknown>;
}

interface Relation {
  title: string;
  collection: "users" | "groups" | "policies";
  names: string[];
  add: Change<string[]>;
  remove: Change<string> & { consequence: string };
}

function AddDialog({ relation, onClose }: { relation: Relation; onClose: () => void }) {
  const { title, collection, names, add } = relation;
  const changed = useChanged();
  const [chosen, setChosen] = useState<string[]>([]);
  const submit = async () => {
    await add.send(chosen);
    await changed(`Changed the ${title.toLowerCase()}.`);
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title={add.label}
      submitLabel="Save"
      onSubmit={submit}
      right={add.right}
      disabled={chosen.length === 0}
    >
      <NamePicker label={title} collection={collection} taken={names} value={chosen} onChange={setChosen} />
    </FormDialog>
  );
}

function RelationPanel(relation: Relation) {
  const { title, collection, names, add, remove } = relation;
  const changed = useChanged();
  const removeButton = (name: string) => (
    <ConfirmButton
      {...inRow}
      label={remove.label}
      subject={name}
      right={remove.right}
      onConfirm={() => remove.send(name).then(() => changed(`Changed the ${title.toLowerCase()}.`))}
    >
      {remove.consequence}
    </ConfirmButton>
  );
  return (
    <Panel
      title={title}
      actions={
        <DialogButton
          size="xs"
          label={add.label}
          right={add.right}
          dialog={(close) => <AddDialog relation={relation} onClose={close} />}
        />
      }
    >
      <FilteredTable
        label={title}
        rows={names}
        rowKey={(name) => name}
        searchText={(name) => name}
        columns={[
          { header: "Name", cell: (name) => <RecordLink collection={collection} name={name} /> },
          { header: "Actions", hiddenHeader: true, align: "right", cell: removeButton },
        ]}
        empty={
          <Text size="sm" c="dimmed">
            None
          </Text>
        }
      />
    </Panel>
  );
}

const change = (kind: Kind, name: string, body: object) => admin.post(pathOf(`${kind}s`, name), undefined, body);

export function AttachedPolicies({ kind, entity }: { kind: Kind; entity: EntityDetails }) {
  const right = `firn:Change${capitalised(kind)}`;
  return (
    <RelationPanel
      title="Attached policies"
      collection="policies"
      names={entity.policies}
      add={{ label: "Attach policies", right, send: (attach) => change(kind, entity.name, { attach }) }}
      remove={{
        label: "Detach",
        right,
        consequence: `The policy stops applying to this ${kind} at once, including its Deny statements.`,
        send: (policy) => change(kind, entity.name, { detach: [policy] }),
      }}
    />
  );
}

const leaving = {
  right: "firn:ChangeGroup",
  consequence: "The group's policies stop applying to the user at once. The user itself stays.",
};

export function GroupsOfUser({ user }: { user: EntityDetails }) {
  return (
    <RelationPanel
      title="Groups"
      collection="groups"
      names={user.groups ?? []}
      add={{ label: "Join groups", right: "firn:ChangeUser", send: (join) => change("user", user.name, { join }) }}
      remove={{ ...leaving, label: "Leave", send: (group) => change("group", group, { remove_members: [user.name] }) }}
    />
  );
}

export function MembersOfGroup({ group }: { group: EntityDetails }) {
  return (
    <RelationPanel
      title="Members"
      collection="users"
      names={group.members ?? []}
      add={{
        label: "Add members",
        right: "firn:ChangeGroup",
        send: (add_members) => change("group", group.name, { add_members }),
      }}
      remove={{
        ...leaving,
        label: "Remove member",
        send: (user) => change("group", group.name, { remove_members: [user] }),
      }}
    />
  );
}
