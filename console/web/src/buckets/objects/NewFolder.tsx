import { TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";

import { FormDialog, navigate, s3 } from "../../shared";
import { hasStatus } from "../api/failures";
import { bucketHref } from "../links";

export function NewFolder({ bucket, prefix, onClose }: { bucket: string; prefix: string; onClose: () => void }) {
  const [name, setName] = useInputState("");
  const path = name.trim().replace(/^\/+|\/+$/g, "");

  async function submit() {
    const key = `${prefix}${path}/`;
    try {
      await s3({ method: "PUT", bucket, key, headers: { "If-None-Match": "*" } });
    } catch (error) {
      if (!hasStatus(error, 412)) throw error;
    }
    navigate(bucketHref(bucket, { prefix: key }));
  }

  return (
    <FormDialog
      opened
      onClose={onClose}
      title="New folder"
      submitLabel="Create"
      onSubmit={submit}
      right="s3:PutObject"
      disabled={path === ""}
    >
      <TextInput
        label="Name"
        description="The folder is stored as an empty object whose key ends with a slash."
        value={name}
        onChange={setName}
        autoComplete="off"
        data-autofocus
      />
    </FormDialog>
  );
}
