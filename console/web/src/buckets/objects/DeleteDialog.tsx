import { Checkbox, Stack, Text } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useEffect, useRef, useState } from "react";

import { ConfirmDialog, notify, plural, ProgressBar, useAllowed } from "../../shared";
import { deleteAll, type DeleteProgress, type Target } from "../api/deletion";
import { useRefresh } from "../api/queries";
import { KeyList } from "../KeyList";
import { useObjectLock } from "../settings/ObjectLock";
import { useVersioning } from "../settings/Versioning";
import { FailureReport } from "./FailureReport";
import { labelOf } from "./VersionLabel";

interface DeleteDialogProps {
  bucket: string;
  /** The folder with an empty key is the whole bucket. */
  targets: Target[];
  /** The targets are versions, and folders with all their versions. */
  versions: boolean;
  onClose: () => void;
  onDeleted?: () => void;
}

interface Outcome extends DeleteProgress {
  error?: unknown;
}

function Consequence({ bucket, targets, versions }: DeleteDialogProps) {
  const versioning = useVersioning(bucket).data;
  const has = (kind: Target["kind"]) => targets.some((target) => target.kind === kind);
  const sentences = [
    has("folder") && (versions ? "All versions in a folder are deleted." : "All objects in a folder are deleted."),
    has("marker") && "Deleting a current delete marker brings back the version before it.",
    !versions && versioning === "Enabled"
      ? "The bucket keeps the versions, and adds delete markers."
      : (has("object") || has("folder")) && "This cannot be undone.",
  ];
  return <Text size="sm">{sentences.filter(Boolean).join(" ")}</Text>;
}

/** Closing the dialog stops the deletion after the current batch. */
function useDeletion({ bucket, targets, versions, onClose, onDeleted }: DeleteDialogProps, noun: string) {
  const refresh = useRefresh(bucket);
  const running = useRef<AbortController>(undefined);
  const [progress, setProgress] = useState<DeleteProgress>();
  const [report, setReport] = useState<Outcome>();
  const hasReport = useRef(false);
  useEffect(() => () => running.current?.abort(), []);

  async function run(bypassGovernance: boolean): Promise<void> {
    const stop = (running.current = new AbortController()).signal;
    let outcome: Outcome = { deleted: 0, failed: 0, failures: [] };
    const onProgress = (next: DeleteProgress) => setProgress((outcome = next));
    onProgress(outcome);
    try {
      await deleteAll(targets, { bucket, versions, bypassGovernance, stop, onProgress });
    } catch (error) {
      outcome = { ...outcome, error };
    }
    if (stop.aborted) {
      notify(`Stopped after deleting ${plural(outcome.deleted, noun)}.`);
    } else if (outcome.failed > 0 || outcome.error) {
      hasReport.current = true;
      setReport(outcome);
    } else {
      notify(`Deleted ${plural(outcome.deleted, noun)}.`);
      onClose();
      onDeleted?.();
    }
    void refresh();
  }

  // The question closes itself when `run` returns, which must not close the report that takes its place.
  const closeQuestion = () => hasReport.current || onClose();
  return { progress, report, run, closeQuestion };
}

function BypassOption({ bucket, ...checkbox }: { bucket: string; checked: boolean; onChange: () => void }) {
  const { bypasses } = useAllowed({ bypasses: { action: "s3:BypassGovernanceRetention", bucket, within: "some" } });
  if (!useObjectLock(bucket).data?.isOn || !bypasses) return null;
  return <Checkbox mt="sm" label="Bypass governance retention" {...checkbox} />;
}

export function DeleteDialog(props: DeleteDialogProps) {
  const { bucket, targets, versions, onClose } = props;
  const noun = versions ? "version" : "object";
  const { progress, report, run, closeQuestion } = useDeletion(props, noun);
  const [bypass, setBypass] = useInputState(false);
  if (report) {
    const title =
      report.failed > 0 ? `${plural(report.failed, noun)} could not be deleted` : "The deletion did not finish";
    return (
      <FailureReport {...report} title={title} summary={`Deleted ${plural(report.deleted, noun)}.`} onClose={onClose} />
    );
  }
  const isBucket = targets[0]?.key === "";
  const folders = targets.filter(({ kind }) => kind === "folder").length;
  const counts = [
    folders && plural(folders, "folder"),
    targets.length - folders && plural(targets.length - folders, noun),
  ];
  return (
    <ConfirmDialog
      opened
      onClose={closeQuestion}
      title={isBucket ? `Empty ${bucket}?` : `Delete ${counts.filter(Boolean).join(" and ")}?`}
      confirmLabel={isBucket ? "Empty bucket" : "Delete"}
      typeToConfirm={isBucket ? bucket : undefined}
      onConfirm={() => run(bypass)}
    >
      {isBucket ? (
        <Text size="sm">All objects, versions and delete markers are deleted. This cannot be undone.</Text>
      ) : (
        <>
          <KeyList keys={targets.map(labelOf)} />
          <Consequence {...props} />
        </>
      )}
      {versions && <BypassOption bucket={bucket} checked={bypass} onChange={() => setBypass(!bypass)} />}
      {progress && (
        <Stack mt="sm">
          <ProgressBar label="Deleting" detail={plural(progress.deleted, noun)} />
        </Stack>
      )}
    </ConfirmDialog>
  );
}
