import { Button, SimpleGrid, Textarea, TextInput, type TextInputProps } from "@mantine/core";
import { type ChangeEvent, useState } from "react";

import { admin, FormDialog, notify, segment } from "../shared";

const EMPTY = {
  name: "",
  url: "",
  bucket: "",
  prefix: "",
  access_key: "",
  secret_key: "",
  region: "",
  storage_class: "",
  timeout_seconds: "",
  ca_pem: "",
};

type Form = typeof EMPTY;

const FIELDS: [keyof Form, TextInputProps][] = [
  [
    "name",
    { label: "Name", description: "The storage class in lifecycle rules.", placeholder: "COLD", required: true },
  ],
  [
    "url",
    { label: "Endpoint", description: "The remote S3 store.", placeholder: "https://cold.example.com", required: true },
  ],
  ["bucket", { label: "Bucket", required: true }],
  ["prefix", { label: "Prefix" }],
  ["access_key", { label: "Access key", required: true }],
  ["secret_key", { label: "Secret key", type: "password", autoComplete: "new-password", required: true }],
];

const MORE_FIELDS: [keyof Form, TextInputProps][] = [
  ["region", { label: "Region", placeholder: "us-east-1" }],
  ["storage_class", { label: "Storage class at the remote store", placeholder: "STANDARD" }],
  ["timeout_seconds", { label: "Read timeout in seconds", placeholder: "10", type: "number", min: 1 }],
];

async function addTier({ name, timeout_seconds, ...texts }: Form): Promise<void> {
  const given = Object.entries(texts).filter(([, text]) => text !== "");
  const timeout = timeout_seconds !== "" && { timeout_seconds: Number(timeout_seconds) };
  await admin.put(`tiers/${segment(name)}`, undefined, { ...Object.fromEntries(given), ...timeout });
  notify(`Added the tier ${name}.`);
}

export function AddTier({ onAdded, onClose }: { onAdded: () => unknown; onClose: () => void }) {
  const [form, setForm] = useState(EMPTY);
  const [showsMore, setShowsMore] = useState(false);
  const bind = (name: keyof Form) => ({
    value: form[name],
    onChange: ({ currentTarget: { value } }: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) =>
      setForm({ ...form, [name]: name === "name" ? value.toUpperCase() : value }),
  });
  const inputs = (fields: typeof FIELDS) => (
    <SimpleGrid cols={{ base: 1, xs: 2 }} spacing="sm">
      {fields.map(([name, props]) => (
        <TextInput
          key={name}
          autoComplete="off"
          data-autofocus={name === "name" || undefined}
          {...props}
          {...bind(name)}
        />
      ))}
    </SimpleGrid>
  );
  const submit = () => addTier(form).then(onAdded);
  return (
    <FormDialog
      opened
      onClose={onClose}
      title="Add tier"
      submitLabel="Test and add"
      onSubmit={submit}
      right="firn:AddTier"
      size="lg"
    >
      {inputs(FIELDS)}
      <div>
        <Button variant="subtle" size="compact-sm" aria-expanded={showsMore} onClick={() => setShowsMore(!showsMore)}>
          {showsMore ? "Fewer options" : "More options"}
        </Button>
      </div>
      {showsMore && inputs(MORE_FIELDS)}
      {showsMore && <Textarea label="Trusted certificates (PEM)" rows={3} spellCheck={false} {...bind("ca_pem")} />}
    </FormDialog>
  );
}
