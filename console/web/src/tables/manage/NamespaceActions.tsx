import { TextInput } from "@mantine/core";
import { useState } from "react";

import { ConfirmDialog, FormDialog, notify, UserText } from "../../shared";
import { createNamespace, dropNamespace } from "../data/catalog";
import { joinLevels, need, type Place, scopeHref } from "../data/names";
import { useLeave } from "../data/queries";
import { ActionButton } from "./ActionButton";

const CREATE_RIGHT = "s3tables:CreateNamespace";
const DROP_RIGHT = "s3tables:DeleteNamespace";

interface DialogProps {
  scope: Place;
  onClose: () => void;
}

const childOf = (scope: Place, name: string): Place => ({ ...scope, namespace: [...scope.namespace, name] });

function CreateDialog({ scope, onClose }: DialogProps) {
  const [name, setName] = useState("");
  const leave = useLeave();
  const create = async () => {
    const child = childOf(scope, name.trim());
    await createNamespace(child);
    notify("The namespace is created.");
    leave(scopeHref(child));
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title="Create a namespace"
      submitLabel="Create"
      onSubmit={create}
      right={CREATE_RIGHT}
    >
      <TextInput
        label="Name"
        description="One level. To nest namespaces, open this one and create another."
        required
        data-autofocus
        value={name}
        onChange={(event) => setName(event.currentTarget.value)}
      />
    </FormDialog>
  );
}

function DropDialog({ scope, onClose }: DialogProps) {
  const leave = useLeave();
  const drop = async () => {
    await dropNamespace(scope);
    notify("The namespace is dropped.");
    leave(scopeHref({ ...scope, namespace: scope.namespace.slice(0, -1) }));
  };
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title="Drop the namespace?"
      confirmLabel="Drop"
      onConfirm={drop}
      right={DROP_RIGHT}
    >
      <UserText text={joinLevels(scope.namespace)} /> must have no tables, views or namespaces. You can create it again,
      but its properties are lost. Its grants and its policy stay, and apply to a new namespace of that name.
    </ConfirmDialog>
  );
}

export function NamespaceActions({ scope }: { scope: Place }) {
  return (
    <>
      {scope.namespace.length > 0 && (
        <ActionButton needs={need(DROP_RIGHT, scope)} dialog={(close) => <DropDialog scope={scope} onClose={close} />}>
          Drop namespace
        </ActionButton>
      )}
      {/* The name is not chosen yet. A grant covers either all names or none. */}
      <ActionButton
        needs={need(CREATE_RIGHT, childOf(scope, "new"))}
        variant="filled"
        dialog={(close) => <CreateDialog scope={scope} onClose={close} />}
      >
        Create namespace
      </ActionButton>
    </>
  );
}
