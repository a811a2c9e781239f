import { Button, Group, NativeSelect, Text, TextInput } from "@mantine/core";
import { Plus, X } from "lucide-react";

import { TextLink, useAdmin } from "../../shared";
import { IconButton } from "../IconButton";
import type { Transition, When } from "./rules";

interface FieldProps<T> {
  value: T;
  onChange: (value: T) => void;
}

export function CountField(props: FieldProps<string> & { label: string; min?: number; required?: boolean }) {
  const { min = 1, onChange, ...input } = props;
  return (
    <TextInput
      type="number"
      flex="1 1 140px"
      min={min}
      withAsterisk={false}
      onChange={(event) => onChange(event.currentTarget.value)}
      {...input}
    />
  );
}

interface WhenFieldProps<T> extends FieldProps<T> {
  verb: "Expire" | "Move";
  byDate: boolean;
}

export function WhenField<T extends When>({ verb, byDate, value, onChange }: WhenFieldProps<T>) {
  const isMove = verb === "Move";
  if (!byDate) {
    const setDays = (days: string) => onChange({ ...value, days });
    return (
      <CountField
        label={`${verb} after days`}
        min={isMove ? 0 : 1}
        required={isMove}
        value={value.days}
        onChange={setDays}
      />
    );
  }
  return (
    <TextInput
      type="date"
      flex="1 1 140px"
      label={`${verb} on date (UTC)`}
      required={isMove}
      withAsterisk={false}
      value={value.date}
      onChange={(event) => onChange({ ...value, date: event.currentTarget.value })}
    />
  );
}

/** A user without the right to list the tiers types the name. */
function TierField({ tiers, value, onChange }: FieldProps<string> & { tiers: string[] | undefined }) {
  const input = {
    label: "To tier",
    flex: "1 1 140px",
    required: true,
    withAsterisk: false,
    value,
    onChange: (event: { currentTarget: { value: string } }) => onChange(event.currentTarget.value),
  };
  return tiers ? <NativeSelect data={[...new Set([...tiers, value])]} {...input} /> : <TextInput {...input} />;
}

interface TransitionFieldsProps extends FieldProps<Transition[]> {
  byDate?: boolean;
  noncurrent?: boolean;
}

export function TransitionFields({ value, onChange, byDate = false, noncurrent = false }: TransitionFieldsProps) {
  const tiers = useAdmin<{ tiers: { name: string }[] }>("tiers").data?.tiers.map(({ name }) => name);
  const unused = tiers?.find((name) => value.every(({ tier }) => tier !== name)) ?? "";
  const row = (transition: Transition, index: number) => {
    const change = (changed: Partial<Transition>) => onChange(value.with(index, { ...transition, ...changed }));
    return (
      <Group key={index} role="group" aria-label={`Transition ${index + 1}`} gap="xs" align="flex-end">
        <WhenField verb="Move" byDate={byDate} value={transition} onChange={change} />
        <TierField tiers={tiers} value={transition.tier} onChange={(tier) => change({ tier })} />
        {noncurrent && (
          <CountField label="Except the newest" value={transition.keep} onChange={(keep) => change({ keep })} />
        )}
        <Group h={36}>
          <IconButton
            icon={X}
            label={`Remove transition ${index + 1}`}
            onClick={() => onChange(value.toSpliced(index, 1))}
          />
        </Group>
      </Group>
    );
  };
  return (
    <>
      {value.map(row)}
      {tiers?.length === 0 ? (
        <Text size="sm" c="dimmed">
          To move data, first <TextLink href="/tiers">add a tier</TextLink>.
        </Text>
      ) : (
        <div>
          <Button
            variant="default"
            size="xs"
            leftSection={<Plus size={14} />}
            onClick={() => onChange([...value, { tier: unused, days: "", date: "", keep: "" }])}
          >
            Add transition
          </Button>
        </div>
      )}
    </>
  );
}
