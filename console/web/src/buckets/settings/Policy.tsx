import { Textarea } from "@mantine/core";
import { useInputState } from "@mantine/hooks";

import { CodeBlock } from "../../shared";
import { useBucketQuery } from "../api/queries";
import { indentJson } from "../previews/json";
import { readPolicy, writePolicy } from "./policies";
import { type EditorProps, SettingDialog, SettingPanel } from "./Setting";

const POLICY_BYTES_MAX = 20 << 10;

export function usePolicy(bucket: string) {
  return useBucketQuery(bucket, ["policy"], (signal) => readPolicy(bucket, signal));
}

/** Indentation counts towards the size limit, so a long policy is sent without it. */
function fitted(text: string): string {
  if (new Blob([text]).size <= POLICY_BYTES_MAX) return text;
  return text.replace(/("(?:[^"\\]|\\.)*")|\s+/g, "$1");
}

function Editor({ bucket, value, onClose }: EditorProps<string> & { bucket: string }) {
  const [text, setText] = useInputState(indentJson(value));
  const save = () => writePolicy(bucket, fitted(text));
  return (
    <SettingDialog
      bucket={bucket}
      title="Bucket policy"
      right="s3:PutBucketPolicy"
      size="xl"
      onSave={save}
      onClose={onClose}
    >
      <Textarea
        label="Policy document"
        description="JSON, as on AWS. Leave it empty to remove the policy."
        rows={18}
        resize="vertical"
        spellCheck={false}
        styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
        value={text}
        onChange={setText}
        data-autofocus
      />
    </SettingDialog>
  );
}

export function PolicyPanel({ bucket }: { bucket: string }) {
  return (
    <SettingPanel
      title="Bucket policy"
      description="Allows or denies requests, in addition to the policies of users."
      query={usePolicy(bucket)}
      right="s3:GetBucketPolicy"
      editNeeds={{ action: "s3:PutBucketPolicy", bucket }}
      editor={(editor) => <Editor bucket={bucket} {...editor} />}
    >
      {(text) => (text === "" ? "No policy" : <CodeBlock code={indentJson(text)} label="Policy" maxHeight={280} />)}
    </SettingPanel>
  );
}
