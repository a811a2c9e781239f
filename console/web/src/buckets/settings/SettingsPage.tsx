import { SimpleGrid } from "@mantine/core";

import { EmptyState, Loading, Panel, s3 } from "../../shared";
import { node, readSetting, sendDocument, type Tag, tagNodes, tagsOf, xmlChild } from "../api/documents";
import { useBucketQuery } from "../api/queries";
import { BucketHeader } from "../BucketHeader";
import { CORS_RULES, EVENT_RULES, REPLICATION_RULES } from "../rules/kinds";
import { RulesPanel } from "../rules/RulesPanel";
import { TagsPanel } from "../Tags";
import { AnonymousAccessPanel } from "./AnonymousAccess";
import { DeleteBucketPanel } from "./DeleteBucket";
import { DeltaProtectionPanel } from "./DeltaProtection";
import { EncryptionPanel } from "./Encryption";
import { ObjectLockPanel } from "./ObjectLock";
import { PolicyPanel } from "./Policy";
import { PublicAccessBlockPanel } from "./PublicAccessBlock";
import { QuotaPanel } from "./Quota";
import { useShownSettings } from "./rights";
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
  const shows = useShownSettings(bucket);
  const verdicts = Object.values(shows);
  return (
    <>
      <BucketHeader bucket={bucket} tab="Settings" />
      {verdicts.includes(undefined) && <Loading />}
      {verdicts.every((verdict) => verdict === false) && (
        <Panel>
          <EmptyState title="You cannot see the settings of this bucket">
            Each setting needs its own right, such as s3:GetBucketPolicy.
          </EmptyState>
        </Panel>
      )}
      <SimpleGrid cols={{ base: 1, md: 2 }}>
        {shows.versioning && <VersioningPanel bucket={bucket} />}
        {shows.objectLock && <ObjectLockPanel bucket={bucket} />}
        {shows.quota && <QuotaPanel bucket={bucket} />}
        {shows.encryption && <EncryptionPanel bucket={bucket} />}
        {shows.tags && <BucketTagsPanel bucket={bucket} />}
        {shows.publicAccessBlock && <PublicAccessBlockPanel bucket={bucket} />}
        {shows.policy && <AnonymousAccessPanel bucket={bucket} />}
        {shows.policy && <PolicyPanel bucket={bucket} />}
        {shows.events && <RulesPanel bucket={bucket} kind={EVENT_RULES} />}
        {shows.cors && <RulesPanel bucket={bucket} kind={CORS_RULES} />}
        {shows.replication && <RulesPanel bucket={bucket} kind={REPLICATION_RULES} />}
        {shows.delta && <DeltaProtectionPanel bucket={bucket} />}
        {shows.space && <SpacePanel bucket={bucket} />}
      </SimpleGrid>
      <DeleteBucketPanel bucket={bucket} />
    </>
  );
}
