import { Checkbox, Group, NativeSelect, Textarea, TextInput } from "@mantine/core";
import { useState } from "react";

import { Loading, useAdmin, useAllowed } from "../../shared";
import { nodeOf, type XmlNode } from "../api/documents";
import { changeRule } from "../api/rules";
import { SettingDialog } from "../settings/Setting";
import type { Field, RuleKind } from "./fields";

interface InputProps {
  kind: RuleKind;
  field: Field;
  values: string[];
  onChange: (values: string[]) => void;
}

/** A user who may not list the targets enters an ARN. */
function TargetInput({ kind: { targets }, field: { label }, values: [arn = ""], onChange }: InputProps) {
  const { lists } = useAllowed({ lists: targets ? { action: targets.action } : [] });
  const list = useAdmin<{ targets: { name: string; arn?: string }[] }>(targets?.path ?? "", {}, { enabled: !!lists });
  const [stored] = useState(arn);
  if (lists === undefined || list.isLoading) return <Loading />;
  const known = list.data?.targets.flatMap(({ name, arn: value }) => (value ? [{ label: name, value }] : [])) ?? [];
  if (known.length === 0) {
    const description = list.data ? "There are no targets yet. Add one with firn first." : "The ARN of the target.";
    return <TextInput {...{ label, description }} value={arn} onChange={(event) => onChange([event.target.value])} />;
  }
  const data = known.some(({ value }) => value === stored) ? known : [{ label: stored, value: stored }, ...known];
  return <NativeSelect {...{ label, data }} value={arn} onChange={(event) => onChange([event.target.value])} />;
}

function ChoicesInput({ field: { label, choices = [] }, values, onChange }: InputProps) {
  const [offered] = useState([...new Set([...choices, ...values])]);
  return (
    <Checkbox.Group label={label} value={values} onChange={onChange}>
      <Group gap="sm" mt={6}>
        {offered.map((choice) => (
          <Checkbox key={choice} value={choice} label={choice} />
        ))}
      </Group>
    </Checkbox.Group>
  );
}

function FieldInput(props: InputProps) {
  const { field, values, onChange } = props;
  const { label, description, input } = field;
  if (input === "target") return <TargetInput {...props} />;
  if (input === "choices") return <ChoicesInput {...props} />;
  if (input === "switch") {
    const isOn = values[0] === "Enabled";
    return <Checkbox label={label} checked={isOn} onChange={() => onChange([isOn ? "Disabled" : "Enabled"])} />;
  }
  const text = { label, description, value: values.join("\n"), spellCheck: false };
  if (input === "lines")
    return <Textarea {...text} rows={2} onChange={({ target }) => onChange(target.value.split("\n"))} />;
  return <TextInput {...text} type={input} min={0} onChange={({ target }) => onChange([target.value])} />;
}

interface RuleFormProps {
  bucket: string;
  kind: RuleKind;
  rules: Element[];
  /** Without it, the form adds a rule. */
  stored?: Element;
  onClose: () => void;
}

/** Only the fields that the user has touched are written. */
export function RuleForm({ bucket, kind, rules, stored, onClose }: RuleFormProps) {
  const [rule] = useState(() => (stored ? nodeOf(stored) : kind.newRule(rules.map(nodeOf))));
  const [changes, setChanges] = useState<Record<string, string[]>>({});
  const fields = kind.fieldsOf(rule);

  function apply(changed: XmlNode, field: Field): XmlNode {
    const typed = changes[field.label]?.map((value) => (field.input === "text" ? value : value.trim())).filter(Boolean);
    if (field.required && (typed ?? field.read(rule)).length === 0)
      throw new Error(`${field.label}: a value is required.`);
    return typed ? field.write(changed, typed) : changed;
  }

  return (
    <SettingDialog
      bucket={bucket}
      title={`${stored ? "Edit" : "Add"} ${kind.noun}`}
      right={kind.writeAction}
      size="lg"
      onSave={() => changeRule(bucket, kind, stored, fields.reduce(apply, rule))}
      onClose={onClose}
    >
      {fields.map((field) => (
        <FieldInput
          key={field.label}
          {...{ kind, field }}
          values={changes[field.label] ?? field.read(rule)}
          onChange={(values) => setChanges({ ...changes, [field.label]: values })}
        />
      ))}
    </SettingDialog>
  );
}
