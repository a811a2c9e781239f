import { Button, Stack } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Download, Share2, Trash2 } from "lucide-react";
import { useState } from "react";

import { EmptyState, IfAllowed, navigate, PageHeader, Panel, QueryState, TextLink, WriteButton } from "../../shared";
import { hasStatus } from "../api/failures";
import { headObject, type ObjectRef, objectUrl, readTags, writeTags } from "../api/objects";
import { useBucketQuery } from "../api/queries";
import classes from "../buckets.module.css";
import { bucketHref, folderOf, foldersTo, nameOf, objectHref } from "../links";
import { Preview } from "../previews/Preview";
import { TagsPanel } from "../Tags";
import { DeleteDialog } from "./DeleteDialog";
import { isRestoring, ObjectDetails } from "./ObjectDetails";
import { ShareDialog } from "./ShareDialog";
import { Versions } from "./Versions";

const OBJECT_TAGS_MAX = 10;
const RESTORE_POLL_MS = 2000;

function Actions({ object, isReadable }: { object: ObjectRef; isReadable: boolean }) {
  const { bucket, key, versionId } = object;
  const [dialog, setDialog] = useState<"share" | "delete">();
  const close = () => setDialog(undefined);
  return (
    <>
      <IfAllowed to={{ action: versionId ? "s3:DeleteObjectVersion" : "s3:DeleteObject", bucket, key }}>
        <WriteButton variant="light" color="red" leftSection={<Trash2 size={16} />} onClick={() => setDialog("delete")}>
          Delete
        </WriteButton>
      </IfAllowed>
      {isReadable && (
        <>
          <Button variant="default" leftSection={<Share2 size={16} />} onClick={() => setDialog("share")}>
            Share
          </Button>
          <Button component="a" href={objectUrl(object)} download={nameOf(key)} leftSection={<Download size={16} />}>
            Download
          </Button>
        </>
      )}
      {dialog === "share" && <ShareDialog object={object} onClose={close} />}
      {dialog === "delete" && (
        <DeleteDialog
          bucket={bucket}
          targets={[{ kind: "object", key, versionId }]}
          versions={versionId !== undefined}
          onClose={close}
          onDeleted={() => navigate(bucketHref(bucket, { prefix: folderOf(key), versions: versionId !== undefined }))}
        />
      )}
    </>
  );
}

function ObjectTags({ object }: { object: ObjectRef }) {
  const tags = useBucketQuery(object.bucket, ["tags", object], (signal) => readTags(object, signal));
  const subject = object.versionId ? "ObjectVersion" : "Object";
  const write = writeTags.bind(null, object);
  return (
    <TagsPanel
      bucket={object.bucket}
      objectKey={object.key}
      query={tags}
      subject={subject}
      max={OBJECT_TAGS_MAX}
      write={write}
    />
  );
}

/** The response to HEAD has no body, so the status must explain the failure. */
function Unreadable({ error, object: { versionId } }: { error: unknown; object: ObjectRef }) {
  if (!hasStatus(error, 400)) {
    const title = versionId ? "This version does not exist, or is a delete marker" : "This object does not exist";
    return <EmptyState title={title}>It may have been deleted.</EmptyState>;
  }
  return (
    <EmptyState title="The console cannot read this object">
      It is encrypted with a customer key (SSE-C), or the address is invalid.
    </EmptyState>
  );
}

export function ObjectPage({ object }: { object: ObjectRef }) {
  const { bucket, key, versionId } = object;
  const head = useQuery({
    queryKey: ["s3", bucket, "head", object],
    queryFn: ({ signal }) => headObject(object, signal),
    refetchInterval: ({ state }) =>
      !state.error && state.data !== undefined && isRestoring(state.data) && RESTORE_POLL_MS,
    gcTime: 0,
  });
  const folders = [{ label: bucket, prefix: "" }, ...foldersTo(folderOf(key))];
  const crumbs = folders.map(({ label, prefix }) => ({ label, href: bucketHref(bucket, { prefix }) }));
  const versionNote = versionId && (
    <>
      Version {versionId}. <TextLink href={objectHref(bucket, key)}>Show the current version</TextLink>
    </>
  );
  return (
    <>
      <PageHeader
        manual="console.md#buckets"
        title={nameOf(key)}
        crumbs={[{ label: "Buckets", href: "/buckets" }, ...crumbs]}
        description={versionNote}
        actions={!hasStatus(head.error, 404) && <Actions object={object} isReadable={head.isSuccess} />}
      />
      {hasStatus(head.error, 400, 404, 405) ? (
        <Panel>
          <Unreadable error={head.error} object={object} />
        </Panel>
      ) : (
        <QueryState query={head} right={versionId ? "s3:GetObjectVersion" : "s3:GetObject"}>
          {(info) => (
            <div className={classes.objectLayout}>
              <Preview key={info.etag} object={object} info={info} />
              <Stack>
                <ObjectDetails object={object} info={info} />
                <IfAllowed to={{ action: `s3:GetObject${versionId ? "Version" : ""}Tagging`, bucket, key }}>
                  <ObjectTags object={object} />
                </IfAllowed>
              </Stack>
            </div>
          )}
        </QueryState>
      )}
      <IfAllowed to={{ action: "s3:ListBucketVersions", bucket, key }}>
        <Versions object={object} />
      </IfAllowed>
    </>
  );
}
