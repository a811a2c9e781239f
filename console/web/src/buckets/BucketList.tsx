import { Button, Group, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { Plus, Search } from "lucide-react";
import { type FormEvent, useState } from "react";

import {
  type Column,
  DataTable,
  EmptyState,
  formatBytes,
  formatCount,
  IfAllowed,
  navigate,
  PageHeader,
  Panel,
  plural,
  QueryState,
  TextLink,
  Time,
  useSession,
  WriteButton,
} from "../shared";
import { type BucketEntry, bucketsQuery } from "./api/listing";
import classes from "./buckets.module.css";
import { CreateBucket } from "./CreateBucket";
import { bucketHref } from "./links";
import { Pager } from "./Pager";
import { PublicMark } from "./PublicMark";
import { UploadPanel } from "./uploads/UploadPanel";
import { type Usage, useUsage } from "./usage";

const PAGE_ROWS = 100;

function BucketName({ bucket }: { bucket: string }) {
  return (
    <Group gap="xs">
      <TextLink href={bucketHref(bucket)}>{bucket}</TextLink>
      <IfAllowed to={{ action: "s3:GetBucketPolicyStatus", bucket }}>
        <PublicMark bucket={bucket} />
      </IfAllowed>
    </Group>
  );
}

function columnsOf(buckets: BucketEntry[], usages: Usage[] | undefined): Column<BucketEntry>[] {
  const byName = new Map(usages?.map((usage) => [usage.bucket, usage]));
  const figure = (header: string, format: (usage: Usage) => string, wide = false): Column<BucketEntry> => ({
    header,
    align: "right",
    wide,
    cell: ({ name }) => {
      const usage = byName.get(name);
      return usage && format(usage);
    },
  });
  const figures = [
    figure("Objects", (usage) => formatCount(usage.objects)),
    figure("Size", (usage) => formatBytes(usage.bytes)),
    figure("Older versions", (usage) => (usage.noncurrent_versions ? formatBytes(usage.noncurrent_bytes) : "–"), true),
    figure("In tiers", (usage) => (usage.tiered_bytes ? formatBytes(usage.tiered_bytes) : "–"), true),
  ];
  return [
    { header: "Name", cell: ({ name }) => <BucketName bucket={name} /> },
    ...(buckets.some(({ name }) => byName.has(name)) ? figures : []),
    { header: "Created", cell: ({ createdMs }) => <Time ms={createdMs} />, align: "right", wide: true },
  ];
}

function BucketTable({ buckets }: { buckets: BucketEntry[] }) {
  const usage = useUsage();
  const [filter, setFilter] = useState("");
  const [first, setFirst] = useState(0);
  const matches = buckets.filter(({ name }) => name.includes(filter.trim().toLowerCase()));
  if (buckets.length === 0) return <EmptyState title="No buckets yet">Create a bucket to store objects.</EmptyState>;
  return (
    <>
      <TextInput
        aria-label="Filter buckets"
        placeholder="Filter buckets"
        leftSection={<Search size={16} />}
        maw={420}
        value={filter}
        onChange={(event) => {
          setFilter(event.currentTarget.value);
          setFirst(0);
        }}
      />
      <DataTable
        label="Buckets"
        rows={matches.slice(first, first + PAGE_ROWS)}
        rowKey={({ name }) => name}
        columns={columnsOf(buckets, usage.data?.buckets)}
        empty="No bucket matches the filter"
      />
      <Pager
        summary={plural(matches.length, "bucket")}
        onFirst={first > 0 ? () => setFirst(0) : undefined}
        onPrevious={first > 0 ? () => setFirst(first - PAGE_ROWS) : undefined}
        onNext={first + PAGE_ROWS < matches.length ? () => setFirst(first + PAGE_ROWS) : undefined}
      />
    </>
  );
}

function NoAccess() {
  return (
    <EmptyState title="No bucket is shared with you.">
      Rights to tables are separate: see your <TextLink href="/tables">tables</TextLink>.
    </EmptyState>
  );
}

/** A policy may allow one bucket, or one folder of it, without allowing any list above it. */
function OpenByName() {
  const [path, setPath] = useInputState("");
  const open = (event: FormEvent) => {
    event.preventDefault();
    const [bucket = "", ...folders] = path.replace(/^\s*(s3a?:\/\/)?/, "").split("/");
    const prefix = folders.join("/");
    navigate(bucketHref(bucket.trim(), { prefix: prefix === "" || prefix.endsWith("/") ? prefix : `${prefix}/` }));
  };
  return (
    <form onSubmit={open}>
      <Group align="flex-end" gap="xs">
        <TextInput
          label="Open a bucket by name"
          description="You can add a folder, as in photos/2026/."
          className={classes.search}
          value={path}
          onChange={setPath}
          required
          withAsterisk={false}
        />
        <Button type="submit" variant="default">
          Open
        </Button>
      </Group>
    </form>
  );
}

export function BucketList() {
  const buckets = useQuery(bucketsQuery);
  const [isCreating, setIsCreating] = useState(false);
  const create = useSession().creates_buckets && (
    <WriteButton leftSection={<Plus size={16} />} onClick={() => setIsCreating(true)}>
      Create bucket
    </WriteButton>
  );
  return (
    <>
      <PageHeader title="Buckets" manual="console.md#buckets" actions={create} />
      <UploadPanel />
      <Panel>
        <QueryState query={buckets}>
          {(list) => (list.isAll || list.buckets.length > 0 ? <BucketTable buckets={list.buckets} /> : <NoAccess />)}
        </QueryState>
        {(buckets.data?.isAll === false || buckets.data?.buckets.length === 0) && <OpenByName />}
      </Panel>
      {isCreating && <CreateBucket onClose={() => setIsCreating(false)} />}
    </>
  );
}
