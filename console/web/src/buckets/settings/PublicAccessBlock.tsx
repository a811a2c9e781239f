import { Checkbox, Group, Stack } from "@mantine/core";
import { useState } from "react";

import { s3, StatusBadge, xmlText } from "../../shared";
import { node, readSetting, sendDocument } from "../api/documents";
import { useBucketQuery } from "../api/queries";
import { type EditorProps, SettingDialog, SettingPanel } from "./Setting";

const QUERY = { publicAccessBlock: "" };
const BLOCKS = [
  { name: "BlockPublicPolicy", label: "Reject new public policies" },
  { name: "RestrictPublicBuckets", label: "Limit a public policy to this account" },
  { name: "BlockPublicAcls", label: "Reject new public ACLs" },
  { name: "IgnorePublicAcls", label: "Ignore public ACLs" },
];

/** The names of the blocks that are on. */
export function usePublicAccessBlock(bucket: string) {
  return useBucketQuery(bucket, ["public-access-block"], async (signal) => {
    const root = await readSetting({ bucket, query: QUERY, signal });
    return BLOCKS.map(({ name }) => name).filter((name) => xmlText(root, name) === "true");
  });
}

function writeBlocks(bucket: string, names: string[]): Promise<Response> {
  if (names.length === 0) return s3({ method: "DELETE", bucket, query: QUERY });
  const blocks = BLOCKS.map(({ name }) => node(name, String(names.includes(name))));
  return sendDocument({ bucket, query: QUERY }, node("PublicAccessBlockConfiguration", blocks));
}

function Editor({ bucket, value, onClose }: EditorProps<string[]> & { bucket: string }) {
  const [names, setNames] = useState(value);
  const save = () => writeBlocks(bucket, names);
  const right = "s3:PutBucketPublicAccessBlock";
  return (
    <SettingDialog bucket={bucket} title="Public access block" right={right} onSave={save} onClose={onClose}>
      <Checkbox.Group label="Blocks" value={names} onChange={setNames}>
        <Stack gap="xs" mt="xs">
          {BLOCKS.map(({ name, label }) => (
            <Checkbox key={name} value={name} label={label} description={name} />
          ))}
        </Stack>
      </Checkbox.Group>
    </SettingDialog>
  );
}

export function PublicAccessBlockPanel({ bucket }: { bucket: string }) {
  return (
    <SettingPanel
      title="Public access block"
      description="Overrides policies and ACLs that allow everyone."
      query={usePublicAccessBlock(bucket)}
      right="s3:GetBucketPublicAccessBlock"
      editNeeds={{ action: "s3:PutBucketPublicAccessBlock", bucket }}
      editor={(editor) => <Editor bucket={bucket} {...editor} />}
    >
      {(names) => (
        <Group gap={6}>
          {names.length === 0 && <StatusBadge tone="neutral">Off</StatusBadge>}
          {BLOCKS.filter(({ name }) => names.includes(name)).map(({ name, label }) => (
            <StatusBadge key={name} tone="good">
              {label}
            </StatusBadge>
          ))}
        </Group>
      )}
    </SettingPanel>
  );
}
