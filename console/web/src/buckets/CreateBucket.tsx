import { Checkbox, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useQueryClient } from "@tanstack/react-query";

import { FormDialog, navigate, notify, s3 } from "../shared";
import { describeFailure, hasStatus } from "./api/failures";
import { refreshBucket } from "./api/queries";
import { bucketHref } from "./links";
import { writeVersioning } from "./settings/Versioning";

const NAME_RULE = "3 to 63 lower-case letters, digits, dots and hyphens, with a letter or digit at each end.";

async function createBucket(bucket: string, objectLock: boolean): Promise<void> {
  if (!/^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/.test(bucket)) throw new Error(`A name has ${NAME_RULE}`);
  if (bucket === "firn" || bucket === "minio") throw new Error(`The name ${bucket} is reserved.`);
  // Without the condition, creating a bucket that exists would succeed.
  const headers = { "If-None-Match": "*", ...(objectLock && { "x-amz-bucket-object-lock-enabled": "true" }) };
  try {
    await s3({ method: "PUT", bucket, headers });
  } catch (error) {
    throw hasStatus(error, 412) ? new Error(`The bucket ${bucket} already exists.`) : error;
  }
}

export function CreateBucket({ onClose }: { onClose: () => void }) {
  const client = useQueryClient();
  const [name, setName] = useInputState("");
  const [versioning, setVersioning] = useInputState(false);
  const [objectLock, setObjectLock] = useInputState(false);

  async function submit() {
    const bucket = name.trim();
    await createBucket(bucket, objectLock);
    try {
      if (versioning && !objectLock) await writeVersioning(bucket, "Enabled");
      notify(`Created the bucket ${bucket}.`);
      navigate(bucketHref(bucket));
    } catch (error) {
      throw new Error(`The bucket was created without versioning. ${describeFailure(error, "s3:PutBucketVersioning")}`);
    } finally {
      void refreshBucket(client, bucket);
    }
  }

  const right = `s3:CreateBucket${objectLock ? ", s3:PutBucketVersioning, s3:PutBucketObjectLockConfiguration" : ""}`;
  return (
    <FormDialog opened onClose={onClose} title="Create bucket" submitLabel="Create" onSubmit={submit} right={right}>
      <TextInput
        label="Name"
        description={NAME_RULE}
        value={name}
        onChange={setName}
        autoComplete="off"
        data-autofocus
      />
      <Checkbox
        label="Versioning"
        description="Keeps the objects that are overwritten or deleted."
        checked={versioning || objectLock}
        disabled={objectLock}
        onChange={setVersioning}
      />
      <Checkbox
        label="Object lock"
        description="Lets you protect versions from deletion. It needs versioning and cannot be turned off."
        checked={objectLock}
        onChange={setObjectLock}
      />
    </FormDialog>
  );
}
