import { Group } from "@mantine/core";
import { useQueryClient } from "@tanstack/react-query";
import { useState } from "react";

import { ConfirmDialog, navigate, notify, Panel, s3, useAllowed, WriteButton } from "../../shared";
import { DeleteDialog } from "../objects/DeleteDialog";

export function DeleteBucketPanel({ bucket }: { bucket: string }) {
  const client = useQueryClient();
  const [dialog, setDialog] = useState<"empty" | "delete">();
  const close = () => setDialog(undefined);
  const may = useAllowed({
    empty: [
      { action: "s3:ListBucketVersions", bucket },
      { action: "s3:DeleteObjectVersion", bucket, within: "some" },
    ],
    remove: { action: "s3:DeleteBucket", bucket },
  });
  if (!may.empty && !may.remove) return null;
  async function remove() {
    await s3({ method: "DELETE", bucket });
    client.removeQueries({ queryKey: ["buckets"] });
    notify(`Deleted the bucket ${bucket}.`);
    navigate("/buckets");
  }
  return (
    <Panel title="Delete" description="Only a bucket without objects, versions and namespaces can be deleted.">
      <Group gap="xs">
        {may.empty && (
          <WriteButton variant="light" color="red" onClick={() => setDialog("empty")}>
            Empty bucket
          </WriteButton>
        )}
        {may.remove && (
          <WriteButton variant="light" color="red" onClick={() => setDialog("delete")}>
            Delete bucket
          </WriteButton>
        )}
      </Group>
      {dialog === "empty" && (
        <DeleteDialog bucket={bucket} targets={[{ kind: "folder", key: "" }]} versions onClose={close} />
      )}
      <ConfirmDialog
        opened={dialog === "delete"}
        onClose={close}
        title={`Delete ${bucket}?`}
        confirmLabel="Delete bucket"
        typeToConfirm={bucket}
        onConfirm={remove}
        right="s3:DeleteBucket"
      >
        The bucket and its settings are deleted. This cannot be undone.
      </ConfirmDialog>
    </Panel>
  );
}
