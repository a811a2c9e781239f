import { Radio, Stack } from "@mantine/core";
import { useState } from "react";

import { admin, s3, segment, StatusBadge } from "../../shared";
import { useBucketQuery } from "../api/queries";
import { type EditorProps, SettingDialog, SettingPanel } from "./Setting";

const TITLE = "Delta protection";

/** "protect" or "off". */
async function readMode(bucket: string, signal: AbortSignal): Promise<string> {
  const response = await s3({ bucket, query: { location: "" }, signal });
  return response.headers.get("x-firn-delta") ?? "off";
}

function Editor({ bucket, value, onClose }: EditorProps<string> & { bucket: string }) {
  const [mode, setMode] = useState(value);
  const save = () => admin.put(`delta/${segment(bucket)}`, { delta: mode });
  return (
    <SettingDialog bucket={bucket} title={TITLE} right="firn:SetDeltaProtection" onSave={save} onClose={onClose}>
      <Radio.Group label="State" value={mode} onChange={setMode}>
        <Stack gap="xs" mt="xs">
          <Radio value="off" label="Off" description="Spark can overwrite another writer's commit unnoticed." />
          <Radio
            value="protect"
            label="Protect"
            description="A write that would change a commit fails. Expiry rules skip the folders of Delta and Hudi tables."
          />
        </Stack>
      </Radio.Group>
    </SettingDialog>
  );
}

export function DeltaProtectionPanel({ bucket }: { bucket: string }) {
  return (
    <SettingPanel
      title={TITLE}
      description="Keeps Delta Lake commits from being overwritten, and tables from expiring."
      query={useBucketQuery(bucket, ["delta"], (signal) => readMode(bucket, signal))}
      right="s3:GetBucketLocation"
      editNeeds={{ action: "firn:SetDeltaProtection", bucket }}
      editor={(editor) => <Editor bucket={bucket} {...editor} />}
    >
      {(mode) => (
        <StatusBadge tone={mode === "off" ? "neutral" : "good"}>{mode === "off" ? "Off" : "Protected"}</StatusBadge>
      )}
    </SettingPanel>
  );
}
