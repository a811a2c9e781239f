import { Group, NativeSelect, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";

import { admin, formatBytes, ProgressBar, segment, useAdmin } from "../../shared";
import { type EditorProps, SettingDialog, SettingPanel } from "./Setting";

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];

interface Quota {
  /** 0 without a quota. */
  quota_bytes: number;
  used_bytes: number;
}

function Editor({ bucket, value: { quota_bytes }, onClose }: EditorProps<Quota> & { bucket: string }) {
  const power = quota_bytes === 0 ? 3 : UNITS.findLastIndex((_, index) => quota_bytes % 1024 ** index === 0);
  const [amount, setAmount] = useInputState(quota_bytes === 0 ? "" : String(quota_bytes / 1024 ** power));
  const [unit, setUnit] = useInputState(UNITS[power] ?? "B");
  const path = `quotas/${segment(bucket)}`;
  const bytes = () => String(BigInt(Math.round(Number(amount) * 1024 ** UNITS.indexOf(unit))));
  const save = () => (amount === "" ? admin.delete(path) : admin.put(path, { bytes: bytes() }));
  const right = amount === "" ? "firn:ClearQuota" : "firn:SetQuota";
  return (
    <SettingDialog bucket={bucket} title="Quota" right={right} onSave={save} onClose={onClose}>
      <Group align="flex-end" gap="xs">
        <TextInput
          label="Limit"
          description="Leave it empty for no quota."
          type="number"
          min={0}
          step="any"
          flex={1}
          value={amount}
          onChange={setAmount}
          data-autofocus
        />
        <NativeSelect aria-label="Unit" data={UNITS} value={unit} onChange={setUnit} />
      </Group>
    </SettingDialog>
  );
}

function QuotaUse({ quota_bytes: max, used_bytes: used }: Quota) {
  if (max === 0) return `No quota. ${formatBytes(used)} used.`;
  const tone = used >= max ? "bad" : used >= 0.9 * max ? "warning" : "info";
  return (
    <ProgressBar
      label="Used"
      value={used}
      max={max}
      tone={tone}
      detail={`${formatBytes(used)} of ${formatBytes(max)}`}
    />
  );
}

export function QuotaPanel({ bucket }: { bucket: string }) {
  return (
    <SettingPanel
      title="Quota"
      description="Limits the bytes of all versions."
      query={useAdmin<Quota>(`quotas/${segment(bucket)}`)}
      right="firn:GetQuota"
      editNeeds={{ action: "firn:SetQuota", bucket }}
      editor={(editor) => <Editor bucket={bucket} {...editor} />}
    >
      {(quota) => <QuotaUse {...quota} />}
    </SettingPanel>
  );
}
