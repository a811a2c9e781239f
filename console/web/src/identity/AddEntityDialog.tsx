import { Checkbox } from "@mantine/core";
import { useState } from "react";

import { admin, FormDialog, useSession } from "../shared";
import { capitalised, checkName, type Kind, type NewKey, pathOf, useChanged } from "./api";
import { CodeField, TextField } from "./fields";
import { NamePicker } from "./NamePicker";
import { policyOf } from "./policyText";
import type { CreatingDialogProps } from "./SecretDialog";

function exampleTrust(account: string): string {
  return policyOf({
    Effect: "Allow",
    Action: "sts:AssumeRole",
    Principal: { AWS: `arn:aws:iam::${account}:user/NAME` },
  });
}

export function AddEntityDialog({ kind, onClose, onCreated }: CreatingDialogProps & { kind: Kind }) {
  const changed = useChanged();
  const [name, setName] = useState("");
  const [attach, setAttach] = useState<string[]>([]);
  const [related, setRelated] = useState<string[]>([]);
  const [addKey, setAddKey] = useState(true);
  const [trust, setTrust] = useState(exampleTrust(useSession().account));
  const submit = async () => {
    checkName(name);
    const own = {
      user: { join: related, add_key: addKey },
      group: { add_members: related },
      role: { trust_policy: trust },
    };
    const added = await admin.put<NewKey | object>(pathOf(`${kind}s`, name), undefined, { attach, ...own[kind] });
    if ("secret_key" in added) onCreated(added);
    await changed(`Added the ${kind} ${name}.`);
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title={`Add a ${kind}`}
      submitLabel="Add"
      onSubmit={submit}
      right={`firn:Add${capitalised(kind)}`}
      size={kind === "role" ? "lg" : undefined}
    >
      <TextField label="Name" required data-autofocus value={name} onChange={setName} />
      {kind === "role" && (
        <CodeField
          label="Trust policy"
          description="Says who may assume the role."
          required
          rows={12}
          value={trust}
          onChange={setTrust}
        />
      )}
      <NamePicker label="Policies" collection="policies" value={attach} onChange={setAttach} />
      {kind === "group" && <NamePicker label="Members" collection="users" value={related} onChange={setRelated} />}
      {kind === "user" && (
        <>
          <NamePicker label="Groups" collection="groups" value={related} onChange={setRelated} />
          <Checkbox label="Create an access key" checked={addKey} onChange={() => setAddKey(!addKey)} />
        </>
      )}
    </FormDialog>
  );
}
