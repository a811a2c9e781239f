import { Radio, Stack } from "@mantine/core";
import { useState } from "react";

import { s3Xml, StatusBadge, xmlText } from "../../shared";
import { node, sendDocument } from "../api/documents";
import { useBucketQuery } from "../api/queries";
import { type EditorProps, SettingDialog, SettingPanel } from "./Setting";

const QUERY = { versioning: "" };

/** "Enabled", "Suspended" or "Off". */
export function useVersioning(bucket: string) {
  return useBucketQuery(bucket, ["versioning"], async (signal) => {
    return xmlText(await s3Xml({ bucket, query: QUERY, signal }), "Status") ?? "Off";
  });
}

export function writeVersioning(bucket: string, status: string): Promise<Response> {
  return sendDocument({ bucket, query: QUERY }, node("VersioningConfiguration", [node("Status", status)]));
}

function Editor({ bucket, value, onClose }: EditorProps<string> & { bucket: string }) {
  const [status, setStatus] = useState(value);
  const save = async () => status !== "Off" && (await writeVersioning(bucket, status));
  return (
    <SettingDialog bucket={bucket} title="Versioning" right="s3:PutBucketVersioning" onSave={save} onClose={onClose}>
      <Radio.Group label="State" value={status} onChange={setStatus}>
        <Stack gap="xs" mt="xs">
          {value === "Off" && <Radio value="Off" label="Off" />}
          <Radio value="Enabled" label="Enabled" description="Versioning can later be suspended, but not turned off." />
          {value !== "Off" && (
            <Radio value="Suspended" label="Suspended" description="Existing versions stay, and writes add no more." />
          )}
        </Stack>
      </Radio.Group>
    </SettingDialog>
  );
}

export function VersioningPanel({ bucket }: { bucket: string }) {
  return (
    <SettingPanel
      title="Versioning"
      description="Keeps the objects that are overwritten or deleted."
      query={useVersioning(bucket)}
      right="s3:GetBucketVersioning"
      editNeeds={{ action: "s3:PutBucketVersioning", bucket }}
      editor={(editor) => <Editor bucket={bucket} {...editor} />}
    >
      {(status) => <StatusBadge tone={status === "Enabled" ? "good" : "neutral"}>{status}</StatusBadge>}
    </SettingPanel>
  );
}
