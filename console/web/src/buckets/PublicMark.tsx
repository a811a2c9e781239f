import { s3Xml, StatusBadge, xmlText } from "../shared";
import { useBucketQuery } from "./api/queries";

/** Marks a bucket whose policy or ACL is public. It needs the right s3:GetBucketPolicyStatus. */
export function PublicMark({ bucket }: { bucket: string }) {
  const isPublic = useBucketQuery(bucket, ["policy-status"], async (signal) => {
    return xmlText(await s3Xml({ bucket, query: { policyStatus: "" }, signal }), "IsPublic") === "true";
  });
  return isPublic.data && <StatusBadge tone="warning">Public</StatusBadge>;
}
