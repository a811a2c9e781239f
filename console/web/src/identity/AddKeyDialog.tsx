import { Checkbox } from "@mantine/core";
import { useId, useState } from "react";

import { admin, FormDialog, useAdmin, UserText } from "../shared";
import { type Entity, type NewKey, useChanged } from "./api";
import { CodeField, LifetimeField, TextField } from "./fields";
import type { CreatingDialogProps } from "./SecretDialog";

/** Suggests names where the caller may list the users. */
function UserField({ value, onChange }: { value: string; onChange: (name: string) => void }) {
  const list = useId();
  const users = useAdmin<{ users: Entity[] }>("users").data?.users ?? [];
  return (
    <>
      <TextField label="User" required data-autofocus list={list} value={value} onChange={onChange} />
      <datalist id={list}>
        {users.map(({ name }) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </>
  );
}

/** Without `user`, the form asks for one. */
export function AddKeyDialog({ user, onClose, onCreated }: CreatingDialogProps & { user?: string }) {
  const changed = useChanged();
  const [owner, setOwner] = useState(user ?? "");
  const [description, setDescription] = useState("");
  const [isService, setIsService] = useState(false);
  const [lifetime, setLifetime] = useState(0);
  const [policy, setPolicy] = useState("");
  const submit = async () => {
    const limits = isService && { service_account: true, expires_in_seconds: lifetime, policy: policy.trim() };
    onCreated(await admin.post<NewKey>("keys", undefined, { user: owner, description, ...limits }));
    await changed("Created the key.");
  };
  const title =
    user === undefined ? (
      "Create a key"
    ) : (
      <>
        Create a key for <UserText text={user} />
      </>
    );
  return (
    <FormDialog
      opened
      onClose={onClose}
      title={title}
      submitLabel="Create"
      onSubmit={submit}
      right="firn:AddKey"
      size="lg"
    >
      {user === undefined && <UserField value={owner} onChange={setOwner} />}
      <TextField label="Description" data-autofocus value={description} onChange={setDescription} />
      <Checkbox
        label="Service account"
        description="It can expire, and its own policy can limit the user's rights."
        checked={isService}
        onChange={() => setIsService(!isService)}
      />
      {isService && (
        <>
          <LifetimeField seconds={lifetime} onChange={setLifetime} />
          <CodeField
            label="Policy"
            description="Leave it empty for all rights of the user."
            rows={8}
            value={policy}
            onChange={setPolicy}
          />
        </>
      )}
    </FormDialog>
  );
}
