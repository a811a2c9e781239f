import { Checkbox, Group, NativeSelect, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";

import { Notice, plural, StatusBadge, xmlText } from "../../shared";
import { node, readSetting, sendDocument, xmlChild } from "../api/documents";
import { useBucketQuery } from "../api/queries";
import { type EditorProps, SettingDialog, SettingPanel } from "./Setting";

const QUERY = { "object-lock": "" };
const MODES = [
  { value: "", label: "None" },
  { value: "GOVERNANCE", label: "Governance" },
  { value: "COMPLIANCE", label: "Compliance" },
];

interface ObjectLock {
  isOn: boolean;
  /** Empty without a default retention. */
  mode: string;
  period: string;
  unit: string;
}

export function useObjectLock(bucket: string) {
  return useBucketQuery(bucket, ["object-lock"], async (signal): Promise<ObjectLock> => {
    const root = await readSetting({ bucket, query: QUERY, signal });
    const retention = xmlChild(xmlChild(root, "Rule"), "DefaultRetention");
    const unit = xmlChild(retention, "Years") ? "Years" : "Days";
    const mode = xmlText(retention, "Mode") ?? "";
    return { isOn: root !== undefined, mode, period: xmlText(retention, unit) ?? "30", unit };
  });
}

async function writeObjectLock(bucket: string, { isOn, mode, period, unit }: ObjectLock): Promise<void> {
  if (!isOn) return;
  const rule = mode !== "" && node("Rule", [node("DefaultRetention", [node("Mode", mode), node(unit, period)])]);
  const document = node("ObjectLockConfiguration", [node("ObjectLockEnabled", "Enabled"), rule]);
  await sendDocument({ bucket, query: QUERY }, document);
}

function Editor({ bucket, value, onClose }: EditorProps<ObjectLock> & { bucket: string }) {
  const [isOn, setIsOn] = useInputState(value.isOn);
  const [mode, setMode] = useInputState(value.mode);
  const [period, setPeriod] = useInputState(value.period);
  const [unit, setUnit] = useInputState(value.unit);
  const save = () => writeObjectLock(bucket, { isOn, mode, period, unit });
  const right = "s3:PutBucketObjectLockConfiguration";
  return (
    <SettingDialog bucket={bucket} title="Object lock" right={right} onSave={save} onClose={onClose}>
      <Checkbox
        label="Turn on object lock"
        description="It needs versioning, and cannot be turned off."
        checked={isOn}
        disabled={value.isOn}
        onChange={setIsOn}
      />
      {isOn && <NativeSelect label="Default retention of new versions" data={MODES} value={mode} onChange={setMode} />}
      {isOn && mode !== "" && (
        <Group grow>
          <TextInput label="Period" type="number" min={1} required value={period} onChange={setPeriod} />
          <NativeSelect label="Unit" data={["Days", "Years"]} value={unit} onChange={setUnit} />
        </Group>
      )}
      {isOn && mode === "COMPLIANCE" && (
        <Notice tone="warning">Nobody can delete such a version before its period ends, not even the root user.</Notice>
      )}
    </SettingDialog>
  );
}

function describeRetention({ mode, period, unit }: ObjectLock): string {
  if (mode === "") return "No default retention.";
  return `New versions are kept for ${plural(Number(period), unit === "Days" ? "day" : "year")} in ${mode.toLowerCase()} mode.`;
}

export function ObjectLockPanel({ bucket }: { bucket: string }) {
  return (
    <SettingPanel
      title="Object lock"
      description="Protects versions from deletion."
      query={useObjectLock(bucket)}
      right="s3:GetBucketObjectLockConfiguration"
      editNeeds={{ action: "s3:PutBucketObjectLockConfiguration", bucket }}
      editor={(editor) => <Editor bucket={bucket} {...editor} />}
    >
      {(lock) => (
        <>
          <StatusBadge tone={lock.isOn ? "good" : "neutral"}>{lock.isOn ? "On" : "Off"}</StatusBadge>{" "}
          {lock.isOn && describeRetention(lock)}
        </>
      )}
    </SettingPanel>
  );
}
