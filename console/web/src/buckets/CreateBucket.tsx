import { Checkbox, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useQueryClient } from "@tanstack/react-query";

import { admin, FormDialog, isDenied, navigate, notify, s3, useAllowed } from "../shared";
import { describeFailure, hasStatus } from "./api/failures";
import { refreshBucket } from "./api/queries";
import { bucketHref } from "./links";
import { writeVersioning } from "./settings/Versioning";

const NAME_PATTERN = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
const NAME_RULE = "3 to 63 lower-case letters, digits, dots and hyphens, with a letter or digit at each end.";

async function createBucket(bucket: string, objectLock: boolean): Promise<void> {
  if (!NAME_PATTERN.test(bucket)) throw new Error(`A name has ${NAME_RULE}`);
  if (bucket === "firn" || bucket === "minio") throw new Error(`The name ${bucket} is reserved.`);
  // Without the condition, creating a bucket that exists would succeed.
  const headers = { "If-None-Match": "*", ...(objectLock && { "x-amz-bucket-object-lock-enabled": "true" }) };
  try {
    await s3({ method: "PUT", bucket, headers });
  } catch (error) {
    throw hasStatus(error, 412) ? new Error(`The bucket ${bucket} already exists.`) : error;
  }
}

/** Returns whether the policy is set. A user may create buckets without the right to set one. */
async function manageTables(bucket: string): Promise<boolean> {
  try {
    await admin.post("tables/policy", { target: bucket, managed: "on" });
    return true;
  } catch (error) {
    if (isDenied(error)) return false;
    throw error;
  }
}

const failure = (missing: string, right: string) => (error: unknown) => {
  throw new Error(`The bucket was created without ${missing}. ${describeFailure(error, right)}`);
};

/** A policy may allow only some names. */
function useIsBarred(bucket: string): boolean {
  return (
    useAllowed({ create: NAME_PATTERN.test(bucket) ? { action: "s3:CreateBucket", bucket } : [] }).create === false
  );
}

function NameField({
  name,
  onChange,
  isBarred,
}: {
  name: string;
  onChange: (name: string) => void;
  isBarred: boolean;
}) {
  return (
    <TextInput
      label="Name"
      description={NAME_RULE}
      error={isBarred && "Your policies allow only certain bucket names, and not this one."}
      value={name}
      onChange={(event) => onChange(event.currentTarget.value)}
      autoComplete="off"
      data-autofocus
    />
  );
}

export function CreateBucket({ onClose }: { onClose: () => void }) {
  const client = useQueryClient();
  const [name, setName] = useInputState("");
  const [versioning, setVersioning] = useInputState(false);
  const [objectLock, setObjectLock] = useInputState(false);
  const [managed, setManaged] = useInputState(true);
  const isBarred = useIsBarred(name.trim());

  async function submit() {
    const bucket = name.trim();
    await createBucket(bucket, objectLock);
    try {
      if (versioning && !objectLock) {
        await writeVersioning(bucket, "Enabled").catch(failure("versioning", "s3:PutBucketVersioning"));
      }
      const lacksRight =
        managed && !(await manageTables(bucket).catch(failure("managed tables", "firn:SetTablePolicy")));
      notify(`Created the bucket ${bucket}.${lacksRight ? " Managed tables need the right firn:SetTablePolicy." : ""}`);
      navigate(bucketHref(bucket));
    } finally {
      void refreshBucket(client, bucket);
    }
  }

  const right = `s3:CreateBucket${objectLock ? ", s3:PutBucketVersioning, s3:PutBucketObjectLockConfiguration" : ""}`;
  return (
    <FormDialog
      opened
      onClose={onClose}
      title="Create bucket"
      submitLabel="Create"
      onSubmit={submit}
      right={right}
      disabled={isBarred}
    >
      <NameField name={name} onChange={setName} isBarred={isBarred} />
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
      <Checkbox
        label="Managed tables"
        description="Iceberg tables keep their last 1,000 snapshots and hourly restore points for 5 days. Their unused files are removed."
        checked={managed}
        onChange={setManaged}
      />
    </FormDialog>
  );
}
