// "Expire snapshots": a dry run, and then the job with the same options.
import { SimpleGrid, Text, TextInput } from "@mantine/core";
import { useState } from "react";

import { ErrorNotice, FormDialog, Loading, Notice } from "../../shared";
import type { TableName } from "../data/names";
import { type JobRequests, useJobRequests } from "../data/requests";
import type { Policy } from "../data/types";
import { JobButton } from "./JobProgress";
import { JobResult } from "./JobResult";
import { throwWithLabels } from "./labels";

const FIELDS = [
  { name: "older_than", label: "Older than", description: "With a unit: 90s, 12h or 7d." },
  { name: "retain_last", label: "Snapshots to keep", description: "The minimum on each branch." },
];

function Preview({ dryRun: { isBusy, request, pollError } }: { dryRun: JobRequests }) {
  if (isBusy) return <Loading label="Finding the snapshots and files…" />;
  const result = request?.result;
  if (!result) return <ErrorNotice error={pollError} right="firn:GetTableRequest" />;
  const tone = ({ changed: "warning", unchanged: "neutral", failed: "bad" } as const)[result.outcome];
  return (
    <Notice tone={tone}>
      <JobResult reason={result.reason} skipped={result.skipped} />
    </Notice>
  );
}

interface ExpiryProps {
  table: TableName;
  policy: Policy;
  jobs: JobRequests;
}

function ExpiryDialog({ table, policy, jobs, onClose }: ExpiryProps & { onClose: () => void }) {
  const dryRun = useJobRequests(table);
  const [texts, setTexts] = useState<Record<string, string>>({});
  const [previewed, setPreviewed] = useState<string>();
  const options = Object.fromEntries(FIELDS.map(({ name }) => [name, texts[name]?.trim() || undefined]));
  const isPreviewed = previewed === JSON.stringify(options);
  const isReady = isPreviewed && dryRun.request?.result?.outcome === "changed";
  const submit = async () => {
    if (isReady) return jobs.start("expire", options);
    await dryRun.start("expire", { ...options, dry_run: true }).catch(throwWithLabels(FIELDS));
    setPreviewed(JSON.stringify(options));
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title="Expire snapshots"
      submitLabel={isReady ? "Expire" : "Preview"}
      onSubmit={submit}
      staysOpen={!isReady}
      busy={dryRun.isBusy}
      danger={isReady}
      right="firn:ExpireTableSnapshots"
      size="lg"
    >
      <Text size="sm">
        An expired snapshot can no longer be queried or rolled back to. The files that only it needs move to the
        table&apos;s trash.
      </Text>
      <SimpleGrid cols={{ base: 1, xs: 2 }}>
        {FIELDS.map(({ name, ...field }, index) => (
          <TextInput
            key={name}
            {...field}
            placeholder={`Default: ${policy[`expire_${name}`]?.value ?? "from the table"}`}
            value={texts[name] ?? ""}
            onChange={(event) => setTexts({ ...texts, [name]: event.currentTarget.value })}
            data-autofocus={index === 0 || undefined}
          />
        ))}
      </SimpleGrid>
      {isPreviewed && <Preview dryRun={dryRun} />}
    </FormDialog>
  );
}

export function ExpireButton(props: ExpiryProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <JobButton job="expire" jobs={props.jobs} variant="default" size="xs" onClick={() => setOpen(true)}>
        Expire snapshots
      </JobButton>
      {isOpen && <ExpiryDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}
