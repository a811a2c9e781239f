import { Text, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useEffect, useRef, useState } from "react";

import { ConfirmDialog, FormDialog, notify, plural, ProgressBar } from "../../shared";
import type { Entry } from "../api/listing";
import { useRefresh } from "../api/queries";
import { findOverlap, relocate, type Relocation, type RelocationProgress, type Route } from "../api/relocation";
import { KeyList } from "../KeyList";
import { FailureReport } from "./FailureReport";

const WORDS = {
  Copy: { running: "Copying", past: "Copied" },
  Move: { running: "Moving", past: "Moved" },
  Rename: { running: "Renaming", past: "Renamed" },
};

export type Verb = keyof typeof WORDS;

interface RelocateDialogProps {
  verb: Verb;
  bucket: string;
  /** The folder of the entries. */
  prefix: string;
  entries: Entry[];
  onClose: () => void;
}

type Step =
  | { name: "form" }
  | { name: "question"; job: Relocation }
  | { name: "report"; result: RelocationProgress; error?: unknown };

/** Closing the dialog stops the work after the objects that are under way. */
function useRelocation({ verb, bucket, onClose }: RelocateDialogProps) {
  const refresh = useRefresh(bucket);
  const running = useRef<AbortController>(undefined);
  const [result] = useState<RelocationProgress>({ done: 0, failed: 0, failures: [], conflicts: [] });
  const [count, setCount] = useState<number>();
  const [step, setStep] = useState<Step>({ name: "form" });
  useEffect(() => () => running.current?.abort(), []);

  function summary(): string {
    const skipped = result.conflicts.length;
    return `${WORDS[verb].past} ${plural(result.done, "object")}.${skipped > 0 ? ` Skipped ${plural(skipped, "object")}.` : ""}`;
  }

  function finish(error?: unknown): void {
    if (result.failed > 0 || error) return setStep({ name: "report", result, error });
    notify(summary());
    onClose();
  }

  async function run(job: Relocation): Promise<void> {
    const stop = (running.current = new AbortController()).signal;
    result.conflicts = [];
    setCount(result.done);
    const error = await relocate(job, result, stop, () => setCount(result.done)).catch((thrown: unknown) => thrown);
    setCount(undefined);
    void refresh();
    if (stop.aborted) notify(`Stopped. ${summary()}`);
    else if (error || result.conflicts.length === 0) finish(error);
    else setStep({ name: "question", job: { ...job, routes: result.conflicts, replace: true } });
  }

  const progress = count !== undefined && <ProgressBar label={WORDS[verb].running} detail={plural(count, "object")} />;
  return { step, progress, summary, run, skip: () => (progress ? onClose() : finish()) };
}

function useDestination({ verb, bucket, prefix, entries }: RelocateDialogProps) {
  const nameIn = ({ key }: Entry) => key.slice(prefix.length);
  const [toBucket, setToBucket] = useInputState(bucket);
  const [folder, setFolder] = useInputState(prefix);
  const [name, setName] = useInputState(entries.map(nameIn).join().replace(/\/$/, ""));
  const isNamed = entries.length === 1 && verb !== "Move";
  const toPrefix = verb === "Rename" ? prefix : folder.replace(/^\/+/, "").replace(/[^/]$/, "$&/");
  const routes = entries.map((entry): Route => {
    const isFolder = entry.kind === "folder";
    return { isFolder, from: entry.key, to: toPrefix + (isNamed ? name + (isFolder ? "/" : "") : nameIn(entry)) };
  });
  const job = { moves: verb !== "Copy", fromBucket: bucket, toBucket: toBucket.trim(), routes, replace: false };
  const hasBadName = isNamed && (name === "" || name.includes("/"));
  const fields = (
    <>
      {verb !== "Rename" && (
        <>
          <TextInput label="To bucket" value={toBucket} onChange={setToBucket} autoComplete="off" />
          <TextInput
            label="To folder"
            placeholder="The top of the bucket"
            value={folder}
            onChange={setFolder}
            autoComplete="off"
            data-autofocus
          />
        </>
      )}
      {isNamed && <TextInput label="Name" value={name} onChange={setName} autoComplete="off" data-autofocus />}
    </>
  );
  function problem(): string | undefined {
    if (!/^[a-z0-9.-]+$/i.test(job.toBucket)) return "Enter the name of a bucket.";
    return hasBadName ? "Enter a name without a slash." : findOverlap(job);
  }
  return { job, fields, problem };
}

export function RelocateDialog(props: RelocateDialogProps) {
  const { verb, entries, onClose } = props;
  const { step, progress, summary, run, skip } = useRelocation(props);
  const { job, fields, problem } = useDestination(props);
  if (step.name === "report") {
    const { result, error } = step;
    const title = error
      ? `${WORDS[verb].running} did not finish`
      : `${plural(result.failed, "object")} could not be ${WORDS[verb].past.toLowerCase()}`;
    return <FailureReport {...result} {...{ title, error, onClose }} summary={summary()} />;
  }
  if (step.name === "question") {
    const title = `Replace ${plural(step.job.routes.length, "object")}?`;
    return (
      <ConfirmDialog
        opened
        staysOpen
        title={title}
        confirmLabel="Replace"
        onConfirm={() => run(step.job)}
        onClose={skip}
      >
        <Text size="sm">The destination already has these keys. Cancel skips them, and keeps their sources.</Text>
        <KeyList keys={step.job.routes.map(({ to }) => to)} />
        {progress}
      </ConfirmDialog>
    );
  }
  async function submit() {
    const message = problem();
    if (message) throw new Error(message);
    await run(job);
  }
  const title = `${verb} ${plural(entries.length, "item")}`;
  return (
    <FormDialog opened staysOpen title={title} submitLabel={verb} onSubmit={submit} onClose={onClose}>
      <KeyList keys={entries.map(({ key }) => key)} />
      {fields}
      <Text size="sm" c="dimmed">
        Each object keeps its metadata, tags and encryption. Its legal hold and retention do not follow it, and a copy
        has the standard storage class.
      </Text>
      {progress}
    </FormDialog>
  );
}
