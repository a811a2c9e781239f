import { Group, Text } from "@mantine/core";
import { Fragment, useEffect, useRef } from "react";

import { CopyButton, TextLink, UserText } from "../../shared";
import { bucketHref, foldersTo, type Place } from "../links";

/** Links to the folders above the current one. */
export function FolderPath({ bucket, place: { prefix, versions } }: { bucket: string; place: Required<Place> }) {
  const current = useRef<HTMLParagraphElement>(null);
  const shown = useRef(prefix);
  // The link that opened the folder is gone, and the focus would be lost with it.
  useEffect(() => {
    if (shown.current !== prefix) current.current?.focus();
    shown.current = prefix;
  }, [prefix]);
  const folders = [{ label: bucket, prefix: "" }, ...foldersTo(prefix)];
  return (
    <Group component="nav" aria-label="Folder" gap={6}>
      {folders.slice(0, -1).map((folder) => (
        <Fragment key={folder.prefix}>
          <TextLink href={bucketHref(bucket, { prefix: folder.prefix, versions })}>
            <UserText text={folder.label} />
          </TextLink>
          <Text span inherit c="dimmed" aria-hidden>
            /
          </Text>
        </Fragment>
      ))}
      <Text span inherit fw={600} ref={current} tabIndex={-1} aria-current="location" style={{ outline: "none" }}>
        <UserText text={folders.at(-1)?.label ?? ""} />
      </Text>
      <CopyButton value={`s3://${bucket}/${prefix}`} label="S3 path" />
    </Group>
  );
}
