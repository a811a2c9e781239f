import { NativeSelect } from "@mantine/core";
import { useState } from "react";

import { admin, FormDialog, UserText } from "../shared";
import { type Kind, useChanged } from "./api";
import { TextField } from "./fields";

const subjects = [
  { value: "tables", label: "Tables" },
  { value: "objects", label: "Plain objects" },
];

const levels = [
  { value: "read", label: "Read" },
  { value: "write", label: "Write: also create and change" },
  { value: "admin", label: "Admin: also drop, maintain and share tables, or delete versions" },
];

interface Granted {
  scope: string;
  warnings?: string[];
}

interface GrantDialogProps {
  kind: Kind;
  name: string;
  onClose: () => void;
}

/** The server writes one inline policy. */
export function GrantDialog({ kind, name, onClose }: GrantDialogProps) {
  const changed = useChanged();
  const [subject, setSubject] = useState("tables");
  const [target, setTarget] = useState("");
  const [prefix, setPrefix] = useState("");
  const [level, setLevel] = useState("read");
  const ofTables = subject === "tables";
  const submit = async () => {
    const body = { [kind]: name, target: target.trim(), ...(!ofTables && { prefix }), level };
    const { scope, warnings = [] } = await admin.post<Granted>("grants", undefined, body);
    await changed([`Granted ${level} access to ${scope}.`, ...warnings].join(" "));
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title={
        <>
          Grant access to <UserText text={name} />
        </>
      }
      submitLabel="Grant"
      onSubmit={submit}
      right="firn:GrantAccess"
    >
      <NativeSelect
        label="Access to"
        data={subjects}
        value={subject}
        onChange={(event) => setSubject(event.currentTarget.value)}
      />
      <TextField
        label={ofTables ? "Warehouse, namespace or table" : "Bucket"}
        description={ofTables && "As in lake, lake/sales or lake/sales.orders."}
        required
        data-autofocus
        value={target}
        onChange={setTarget}
      />
      {!ofTables && (
        <TextField
          label="Folder"
          description="Leave it empty for the whole bucket."
          value={prefix}
          onChange={setPrefix}
        />
      )}
      <NativeSelect
        label="Level"
        data={levels}
        value={level}
        onChange={(event) => setLevel(event.currentTarget.value)}
      />
    </FormDialog>
  );
}
