import { useAllowed } from "../../shared";

/** The action that shows each panel of a bucket's settings. */
const PANEL_ACTIONS = {
  versioning: "s3:GetBucketVersioning",
  objectLock: "s3:GetBucketObjectLockConfiguration",
  quota: "firn:GetQuota",
  encryption: "s3:GetEncryptionConfiguration",
  tags: "s3:GetBucketTagging",
  publicAccessBlock: "s3:GetBucketPublicAccessBlock",
  policy: "s3:GetBucketPolicy",
  events: "s3:GetBucketNotification",
  cors: "s3:GetBucketCORS",
  replication: "s3:GetReplicationConfiguration",
  delta: "s3:GetBucketLocation",
  space: "firn:GetUsage",
  deletion: "s3:DeleteBucket",
};

export function useShownSettings(bucket: string): Record<keyof typeof PANEL_ACTIONS, boolean | undefined> {
  return useAllowed<string>(
    Object.fromEntries(Object.entries(PANEL_ACTIONS).map(([panel, action]) => [panel, { action, bucket }])),
  );
}
