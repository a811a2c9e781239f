import { Button, Group, Stack, Text, TextInput } from "@mantine/core";
import type { UseQueryResult } from "@tanstack/react-query";
import { Plus, X } from "lucide-react";
import { useState } from "react";

import { DataTable, UserText } from "../shared";
import type { Tag } from "./api/documents";
import { IconButton } from "./IconButton";
import { type EditorProps, SettingDialog, SettingPanel } from "./settings/Setting";

export function PairTable({ label, pairs }: { label: string; pairs: Tag[] }) {
  return (
    <DataTable
      label={label}
      rows={pairs}
      rowKey={({ key }) => key}
      columns={[
        { header: "Key", cell: ({ key }) => <UserText text={key} />, width: "40%" },
        { header: "Value", cell: ({ value }) => <UserText text={value} /> },
      ]}
    />
  );
}

/** Drops the rows that were left empty. */
export function filledTags(tags: Tag[]): Tag[] {
  return tags.filter(({ key, value }) => key !== "" || value !== "");
}

export function TagFields({ tags, max, onChange }: { tags: Tag[]; max: number; onChange: (tags: Tag[]) => void }) {
  const field = (tag: Tag, index: number, part: keyof Tag) => (
    <TextInput
      aria-label={`Tag ${index + 1} ${part}`}
      placeholder={part === "key" ? "Key" : "Value"}
      flex={1}
      autoFocus={part === "key" && tag.key === ""}
      value={tag[part]}
      onChange={(event) => onChange(tags.with(index, { ...tag, [part]: event.currentTarget.value }))}
    />
  );
  return (
    <Stack gap="xs" align="stretch">
      {tags.map((tag, index) => (
        <Group key={index} gap="xs" wrap="nowrap">
          {field(tag, index, "key")}
          {field(tag, index, "value")}
          <IconButton icon={X} label={`Remove tag ${index + 1}`} onClick={() => onChange(tags.toSpliced(index, 1))} />
        </Group>
      ))}
      <div>
        <Button
          variant="default"
          size="xs"
          leftSection={<Plus size={14} />}
          disabled={tags.length >= max}
          onClick={() => onChange([...tags, { key: "", value: "" }])}
        >
          Add tag
        </Button>
      </div>
    </Stack>
  );
}

interface TagsPanelProps {
  bucket: string;
  objectKey?: string;
  query: UseQueryResult<Tag[]>;
  /** As in the name of the action. */
  subject: "Bucket" | "Object" | "ObjectVersion";
  max: number;
  write: (tags: Tag[]) => Promise<unknown>;
}

function TagEditor({ subject, max, write, value, ...dialog }: TagsPanelProps & EditorProps<Tag[]>) {
  const [tags, setTags] = useState(value);
  return (
    <SettingDialog {...dialog} title="Tags" right={`s3:Put${subject}Tagging`} onSave={() => write(filledTags(tags))}>
      <Text size="sm" c="dimmed">
        Up to {max} tags of letters, digits, spaces and + - = . _ : / @
      </Text>
      <TagFields tags={tags} max={max} onChange={setTags} />
    </SettingDialog>
  );
}

export function TagsPanel(props: TagsPanelProps) {
  return (
    <SettingPanel
      title="Tags"
      query={props.query}
      right={`s3:Get${props.subject}Tagging`}
      editNeeds={{ action: `s3:Put${props.subject}Tagging`, bucket: props.bucket, key: props.objectKey }}
      editor={(editor) => <TagEditor {...props} {...editor} />}
    >
      {(tags) => (tags.length > 0 ? <PairTable label="Tags" pairs={tags} /> : "No tags")}
    </SettingPanel>
  );
}
