import { Radio, Stack, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useState } from "react";

import { s3, StatusBadge, UserText, xmlText } from "../../shared";
import { node, optionalNode, readSetting, sendDocument, xmlChild } from "../api/documents";
import { useBucketQuery } from "../api/queries";
import { type EditorProps, SettingDialog, SettingPanel } from "./Setting";

const QUERY = { encryption: "" };
const DEFAULT = "ApplyServerSideEncryptionByDefault";
const NAMES: Record<string, string> = { none: "Off", AES256: "SSE-S3", "aws:kms": "SSE-KMS" };

interface Encryption {
  algorithm: string;
  kmsKey: string;
  /** Has no effect in Firn, and is kept as it is. */
  bucketKeyEnabled?: string;
}

async function readEncryption(bucket: string, signal: AbortSignal): Promise<Encryption> {
  const rule = xmlChild(await readSetting({ bucket, query: QUERY, signal }), "Rule");
  return {
    algorithm: xmlText(xmlChild(rule, DEFAULT), "SSEAlgorithm") ?? "none",
    kmsKey: xmlText(xmlChild(rule, DEFAULT), "KMSMasterKeyID") ?? "",
    bucketKeyEnabled: xmlText(rule, "BucketKeyEnabled"),
  };
}

function writeEncryption(bucket: string, { algorithm, kmsKey, bucketKeyEnabled }: Encryption): Promise<Response> {
  if (algorithm === "none") return s3({ method: "DELETE", bucket, query: QUERY });
  const key = algorithm === "aws:kms" && optionalNode("KMSMasterKeyID", kmsKey.trim());
  const rule = [
    node(DEFAULT, [node("SSEAlgorithm", algorithm), key]),
    optionalNode("BucketKeyEnabled", bucketKeyEnabled),
  ];
  return sendDocument({ bucket, query: QUERY }, node("ServerSideEncryptionConfiguration", [node("Rule", rule)]));
}

function Editor({ bucket, value, onClose }: EditorProps<Encryption> & { bucket: string }) {
  const [algorithm, setAlgorithm] = useState(value.algorithm);
  const [kmsKey, setKmsKey] = useInputState(value.kmsKey);
  const save = () => writeEncryption(bucket, { ...value, algorithm, kmsKey });
  const right = "s3:PutEncryptionConfiguration";
  return (
    <SettingDialog bucket={bucket} title="Default encryption" right={right} onSave={save} onClose={onClose}>
      <Radio.Group label="Encryption of new objects" value={algorithm} onChange={setAlgorithm}>
        <Stack gap="xs" mt="xs">
          <Radio value="none" label="Off" />
          <Radio value="AES256" label="SSE-S3" description="Uses the default master key." />
          <Radio value="aws:kms" label="SSE-KMS" description="Uses a named master key." />
        </Stack>
      </Radio.Group>
      {algorithm === "aws:kms" && (
        <TextInput
          label="Key name"
          description="Leave it empty for the default key."
          value={kmsKey}
          onChange={setKmsKey}
        />
      )}
    </SettingDialog>
  );
}

export function EncryptionPanel({ bucket }: { bucket: string }) {
  return (
    <SettingPanel
      title="Default encryption"
      description="Applies to new objects only."
      query={useBucketQuery(bucket, ["encryption"], (signal) => readEncryption(bucket, signal))}
      right="s3:GetEncryptionConfiguration"
      editNeeds={{ action: "s3:PutEncryptionConfiguration", bucket }}
      editor={(editor) => <Editor bucket={bucket} {...editor} />}
    >
      {({ algorithm, kmsKey }) => (
        <>
          <StatusBadge tone={algorithm === "none" ? "neutral" : "good"}>{NAMES[algorithm] ?? algorithm}</StatusBadge>{" "}
          {kmsKey && <UserText text={`Key ${kmsKey}`} />}
        </>
      )}
    </SettingPanel>
  );
}
