import { Stack, Text } from "@mantine/core";
import { Folder } from "lucide-react";

import { consoleApi, DataTable, EmptyState, href, Loading, TextLink, useAllowed, UserText } from "../../shared";
import { useBucketQuery } from "../api/queries";
import classes from "../buckets.module.css";
import { bucketHref } from "../links";
import { writeNeed } from "./rights";

/** Takes the place of a listing that the user has no right to, and leads to what they may open. */
export function Unlisted({ bucket, prefix }: { bucket: string; prefix: string }) {
  const prefixes = useBucketQuery(bucket, ["folders"], (signal) =>
    consoleApi.get<{ prefixes: string[] }>("folders", { bucket }, signal),
  );
  const may = useAllowed({ upload: writeNeed(bucket, prefix), tables: { action: "s3tables:ListNamespaces", bucket } });
  if (prefixes.isPending || may.tables === undefined) return <Loading />;
  const folders = prefixes.data?.prefixes ?? [];
  const tables = may.tables && (
    <TextLink href={href("/tables", { warehouse: bucket })}>Open the tables of this bucket</TextLink>
  );
  if (folders.length === 0) {
    const title = tables ? "Your rights cover tables in this bucket" : "You cannot list this folder";
    return (
      <EmptyState title={title} action={tables}>
        An administrator can let you list its files with a grant, or with s3:ListBucket.{" "}
        {may.upload && "You can upload files."}
      </EmptyState>
    );
  }
  const link = (folder: string) => (
    <div className={classes.entry}>
      <Folder size={16} />
      <TextLink href={bucketHref(bucket, { prefix: folder })}>
        <UserText text={folder || bucket} />
      </TextLink>
    </div>
  );
  return (
    <Stack gap="sm">
      <Text size="sm">Your rights in this bucket cover these folders. {tables}</Text>
      <DataTable label="Your folders" rows={folders} rowKey={String} columns={[{ header: "Folder", cell: link }]} />
    </Stack>
  );
}
