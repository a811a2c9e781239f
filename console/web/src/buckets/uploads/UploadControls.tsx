import { useWindowEvent } from "@mantine/hooks";
import { FolderUp, Upload } from "lucide-react";
import { type ChangeEvent, useRef, useState } from "react";

import { errorMessage, notify, useReadOnlyReason, UserText, WriteButton } from "../../shared";
import classes from "../buckets.module.css";
import { droppedFiles, type LocalFile, pickedFiles } from "./dropped";
import { useUploadQueue } from "./queue";

interface Destination {
  bucket: string;
  prefix: string;
}

function useAddFiles({ bucket, prefix }: Destination): (files: LocalFile[]) => void {
  const queue = useUploadQueue();
  return (files) => {
    const uploads = files.map(({ path, file }) => ({ key: prefix + path, file }));
    if (uploads.length > 0) queue.add(bucket, uploads);
    else notify("There are no files to upload.");
  };
}

export function UploadButtons(destination: Destination) {
  const addFiles = useAddFiles(destination);
  const files = useRef<HTMLInputElement>(null);
  const folder = useRef<HTMLInputElement>(null);
  const onChange = ({ currentTarget }: ChangeEvent<HTMLInputElement>) => {
    addFiles(pickedFiles(currentTarget.files));
    // The same file can then be picked again.
    currentTarget.value = "";
  };
  return (
    <>
      <WriteButton variant="default" leftSection={<FolderUp size={16} />} onClick={() => folder.current?.click()}>
        Upload folder
      </WriteButton>
      <WriteButton leftSection={<Upload size={16} />} onClick={() => files.current?.click()}>
        Upload files
      </WriteButton>
      <input ref={files} type="file" multiple hidden onChange={onChange} />
      <input ref={folder} type="file" hidden onChange={onChange} {...{ webkitdirectory: "" }} />
    </>
  );
}

/** Makes the whole window accept dropped files and folders. */
export function DropTarget(destination: Destination) {
  const addFiles = useAddFiles(destination);
  const readOnlyReason = useReadOnlyReason();
  const [isOver, setIsOver] = useState(false);
  const accept = (event: DragEvent) => {
    if (!event.dataTransfer?.types.includes("Files")) return;
    event.preventDefault();
    setIsOver(event.type !== "drop");
    if (event.type !== "drop") return;
    if (readOnlyReason) return notify(`Nothing was uploaded. ${readOnlyReason}`, "bad");
    droppedFiles(event.dataTransfer).then(addFiles, (error: unknown) =>
      notify(`Nothing was uploaded, because a file could not be read: ${errorMessage(error)}`, "bad"),
    );
  };
  useWindowEvent("dragenter", accept);
  useWindowEvent("dragover", accept);
  useWindowEvent("drop", accept);
  useWindowEvent("dragleave", (event) => event.relatedTarget === null && setIsOver(false));
  if (!isOver) return null;
  return (
    <div className={classes.dropTarget}>
      <div>
        {readOnlyReason ? (
          <UserText text={`Cannot upload. ${readOnlyReason}`} />
        ) : (
          <>
            <Upload size={28} />
            <span>
              Drop to upload to <UserText text={`${destination.bucket}/${destination.prefix}`} />
            </span>
          </>
        )}
      </div>
    </div>
  );
}
