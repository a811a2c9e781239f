import { Button, Group, Text } from "@mantine/core";
import { useSyncExternalStore } from "react";

import {
  type Column,
  DataTable,
  Dialog,
  formatBytes,
  formatCount,
  Panel,
  plural,
  ProgressBar,
  StatusBadge,
  type Tone,
  UserText,
  visibleText,
} from "../../shared";
import { KeyList } from "../KeyList";
import { type Upload, type UploadQueue, type UploadState, useUploadQueue } from "./queue";

const ROWS_MAX = 50;

/** In the order of the table. */
const STATES: Record<UploadState, [label: string, tone: Tone]> = {
  failed: ["Failed", "bad"],
  running: ["Uploading", "info"],
  exists: ["Already exists", "warning"],
  waiting: ["Waiting", "neutral"],
  cancelled: ["Cancelled", "neutral"],
  skipped: ["Skipped", "neutral"],
  done: ["Uploaded", "good"],
};

type ByState = Record<UploadState, Upload[]>;

function groupByState(uploads: Upload[]): ByState {
  const groups = Object.keys(STATES).map((state) => [state, uploads.filter((each) => each.state === state)]);
  return Object.fromEntries(groups) as ByState;
}

function UploadStatus({ upload: { key, state, sentBytes, file, failure } }: { upload: Upload }) {
  if (state === "running") return <ProgressBar bare label={visibleText(key)} value={sentBytes} max={file.size} />;
  const [label, tone] = STATES[state];
  return (
    <>
      <StatusBadge tone={tone}>{label}</StatusBadge> {failure && <UserText text={failure} />}
    </>
  );
}

function columnsOf(queue: UploadQueue): Column<Upload>[] {
  const cancel = (upload: Upload) => (
    <Button
      variant="subtle"
      size="compact-sm"
      aria-label={`Cancel ${visibleText(upload.key)}`}
      onClick={() => queue.cancel([upload])}
    >
      Cancel
    </Button>
  );
  return [
    { header: "Object", cell: ({ bucket, key }) => <UserText text={`${bucket}/${key}`} /> },
    { header: "Size", cell: ({ file }) => formatBytes(file.size), align: "right", wide: true },
    { header: "State", cell: (upload) => <UploadStatus upload={upload} />, width: "35%" },
    {
      header: "Actions",
      hiddenHeader: true,
      align: "right",
      cell: (upload) => (upload.state === "running" || upload.state === "waiting") && cancel(upload),
    },
  ];
}

function ReplaceQuestion({ queue, uploads }: { queue: UploadQueue; uploads: Upload[] }) {
  const skip = () => queue.cancel(uploads);
  return (
    <Dialog opened onClose={skip} title={`Replace ${plural(uploads.length, "object")}?`}>
      <Text size="sm">These keys already exist. Unless the bucket is versioned, replacing them cannot be undone.</Text>
      <KeyList keys={uploads.map(({ key }) => key)} />
      <Group justify="flex-end" gap="xs" mt="md">
        <Button variant="default" onClick={skip} data-autofocus>
          Skip
        </Button>
        <Button color="red" onClick={() => queue.replace(uploads)}>
          Replace
        </Button>
      </Group>
    </Dialog>
  );
}

function summaryOf(groups: ByState, total: number): string {
  const others = (["failed", "skipped", "cancelled"] as const).filter((state) => groups[state].length > 0);
  const counts = others.map((state) => `, ${formatCount(groups[state].length)} ${state}`);
  return `Uploaded ${formatCount(groups.done.length)} of ${plural(total, "file")}${counts.join("")}.`;
}

function TotalProgress({ groups }: { groups: ByState }) {
  const bytes = (uploads: Upload[]) => uploads.reduce((sum, { file }) => sum + file.size, 0);
  const sent = groups.running.reduce((sum, { sentBytes }) => sum + sentBytes, bytes(groups.done));
  const total = bytes(groups.done) + bytes(groups.running) + bytes(groups.waiting);
  return (
    <ProgressBar label="Total" value={sent} max={total} detail={`${formatBytes(sent)} of ${formatBytes(total)}`} />
  );
}

/** Nothing while there are no uploads. */
export function UploadPanel() {
  const queue = useUploadQueue();
  useSyncExternalStore(queue.subscribe, queue.getRevision);
  if (queue.uploads.length === 0) return null;
  const groups = groupByState(queue.uploads);
  const isBusy = groups.running.length > 0;
  const rows = Object.values(groups).flatMap((uploads) => uploads.slice(0, ROWS_MAX));
  const actions = (
    <>
      {groups.failed.length > 0 && (
        <Button variant="default" size="xs" onClick={() => queue.start(groups.failed)}>
          Retry failed
        </Button>
      )}
      {/* With separate keys, a click on "Cancel all" cannot land on "Dismiss". */}
      {isBusy ? (
        <Button key="cancel" variant="default" size="xs" onClick={() => queue.cancel(queue.uploads)}>
          Cancel all
        </Button>
      ) : (
        <Button key="dismiss" variant="default" size="xs" onClick={() => queue.clear()}>
          Dismiss
        </Button>
      )}
    </>
  );
  const summary = <span role={isBusy ? undefined : "status"}>{summaryOf(groups, queue.uploads.length)}</span>;
  return (
    <Panel title="Uploads" description={summary} actions={actions}>
      {isBusy && <TotalProgress groups={groups} />}
      {groups.done.length < queue.uploads.length && (
        <DataTable
          label="Uploads"
          rows={rows.slice(0, ROWS_MAX)}
          rowKey={({ id }) => id}
          columns={columnsOf(queue)}
          maxHeight={220}
        />
      )}
      {!isBusy && groups.exists.length > 0 && <ReplaceQuestion queue={queue} uploads={groups.exists} />}
    </Panel>
  );
}
