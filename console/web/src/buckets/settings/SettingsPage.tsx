import { SimpleGrid } from "@mantine/core";

import { s3 } from "../../shared";
import { node, readSetting, sendDocument, type Tag, tagNodes, tagsOf, xmlChild } from "../api/documents";
import { useBucketQuery } from "../api/queries";
import { BucketHeader } from "../BucketHeader";
import { TagsPanel } from "../Tags";
import { AnonymousAccessPanel } from "./AnonymousAccess";
import { DeleteBucketPanel } from "./DeleteBucket";
import { DeltaProtectionPanel } from "./DeltaProtection";
import { EncryptionPanel } from "./Encryption";
import { ObjectLockPanel } from "./ObjectLock";
import { PolicyPanel } from "./Policy";
import { PublicAccessBlockPanel } from "./PublicAccessBlock";
import { QuotaPanel } from "./Quota";
import { SpacePanel } from "./Space";
import { VersioningPanel } from "./Versioning";

const BUCKET_TAGS_MAX = 50;

function BucketTagsPanel({ bucket }: { bucket: string }) {
  const request = { bucket, query: { tagging: "" } };
  const tags = useBucketQuery(bucket, ["tagging"], async (signal) =>
    tagsOf(xmlChild(await readSetting({ ...request, signal }), "TagSet")),
  );
  const write = (changed: Tag[]) =>
    changed.length === 0
      ? s3({ ...request, method: "DELETE" })
      : sendDocument(request, node("Tagging", [node("TagSet", tagNodes(changed))]));
  return <TagsPanel bucket={bucket} query={tags} subject="Bucket" max={BUCKET_TAGS_MAX} write={write} />;
}

export function SettingsPage({ bucket }: { bucket: string }) {
  return (
    <>
      <BucketHeader bucket={bucket} tab="Settings" />
      <SimpleGrid cols={{ base: 1, md: 2 }}>
        <VersioningPanel bucket={bucket} />
        <ObjectLockPanel bucket={bucket} />
        <QuotaPanel bucket={bucket} />
        <EncryptionPanel bucket={bucket} />
        <BucketTagsPanel bucket={bucket} />
        <PublicAccessBlockPanel bucket={bucket} />
        <AnonymousAccessPanel bucket={bucket} />
        <PolicyPanel bucket={bucket} />
        <DeltaProtectionPanel bucket={bucket} />
        <SpacePanel bucket={bucket} />
      </SimpleGrid>
      <DeleteBucketPanel bucket={bucket} />
    </>
  );
}
