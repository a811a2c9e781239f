import { Checkbox, Fieldset, Group, Stack, TextInput } from "@mantine/core";
import { type ReactNode, useState } from "react";

import { Notice, UserText } from "../../shared";
import { changeRule } from "../api/rules";
import { SettingDialog } from "../settings/Setting";
import { filledTags, TagFields } from "../Tags";
import { deletes, describeActions, describeFilter } from "./describe";
import { CountField, TransitionFields, WhenField } from "./fields";
import { LIFECYCLE, type Rule, ruleNode, ruleOf } from "./rules";

const FILTER_TAGS_MAX = 10;

interface SectionProps {
  rule: Rule;
  change: (changed: Partial<Rule>) => void;
}

function Section({ legend, children }: { legend: string; children: ReactNode }) {
  return (
    <Fieldset legend={legend} p="sm" pt={4} miw={0} styles={{ legend: { fontWeight: 600 } }}>
      <Stack gap="xs">{children}</Stack>
    </Fieldset>
  );
}

function FilterSection({ rule: { filter }, change }: SectionProps) {
  const set = (changed: Partial<Rule["filter"]>) => change({ filter: { ...filter, ...changed } });
  return (
    <Section legend="Applies to">
      <Group gap="xs">
        <TextInput
          label="Prefix"
          placeholder="All keys"
          flex="2 1 200px"
          value={filter.prefix}
          onChange={(event) => set({ prefix: event.currentTarget.value })}
        />
        <CountField
          label="Larger than (bytes)"
          min={0}
          value={filter.sizeAbove}
          onChange={(sizeAbove) => set({ sizeAbove })}
        />
        <CountField
          label="Smaller than (bytes)"
          value={filter.sizeBelow}
          onChange={(sizeBelow) => set({ sizeBelow })}
        />
      </Group>
      <TagFields tags={filter.tags} max={FILTER_TAGS_MAX} onChange={(tags) => set({ tags })} />
    </Section>
  );
}

function CurrentSection({ rule: { expiration, transitions }, change }: SectionProps) {
  // One rule cannot mix days and dates.
  const [byDate, setByDate] = useState([expiration, ...transitions].some(({ date }) => date));
  const switchUnit = () => {
    const unset = { days: "", date: "" };
    setByDate(!byDate);
    change({
      expiration: { ...expiration, ...unset },
      transitions: transitions.map((each) => ({ ...each, ...unset })),
    });
  };
  return (
    <Section legend="Current versions">
      <Group gap="sm" align="flex-end">
        <WhenField
          verb="Expire"
          byDate={byDate}
          value={expiration}
          onChange={(changed) => change({ expiration: changed })}
        />
        <Checkbox label="Use dates, not days" flex="1 1 140px" mb={8} checked={byDate} onChange={switchUnit} />
      </Group>
      <TransitionFields byDate={byDate} value={transitions} onChange={(changed) => change({ transitions: changed })} />
    </Section>
  );
}

function NoncurrentSection({ rule, change }: SectionProps) {
  const { days, keep } = rule.noncurrentExpiration;
  const set = (changed: Partial<Rule["noncurrentExpiration"]>) =>
    change({ noncurrentExpiration: { days, keep, ...changed } });
  return (
    <Section legend="Older versions (days since replacement)">
      <Group gap="xs">
        <CountField label="Delete after days" value={days} onChange={(text) => set({ days: text })} />
        <CountField label="Keep the newest" value={keep} onChange={(text) => set({ keep: text })} />
      </Group>
      <TransitionFields
        noncurrent
        value={rule.noncurrentTransitions}
        onChange={(noncurrentTransitions) => change({ noncurrentTransitions })}
      />
    </Section>
  );
}

function CleanupSection({ rule: { expiration, abortDays }, change }: SectionProps) {
  return (
    <Section legend="Cleanup">
      <Group gap="sm" align="flex-end">
        <CountField
          label="Abort incomplete uploads after days"
          value={abortDays}
          onChange={(text) => change({ abortDays: text })}
        />
        <Checkbox
          label="Remove delete markers that have no versions"
          flex="1 1 140px"
          mb={8}
          checked={expiration.markers}
          onChange={() => change({ expiration: { ...expiration, markers: !expiration.markers } })}
        />
      </Group>
    </Section>
  );
}

async function saveRule(bucket: string, stored: Element | undefined, rule: Rule): Promise<void> {
  const { days, date, markers } = rule.expiration;
  if (markers && (days || date)) {
    throw new Error("One rule cannot both expire current versions and remove delete markers. Add a second rule.");
  }
  const filter = { ...rule.filter, tags: filledTags(rule.filter.tags) };
  await changeRule(bucket, LIFECYCLE, stored, ruleNode({ ...rule, filter }, stored));
}

/** Without `stored`, it adds a rule. */
export function RuleDialog({ bucket, stored, onClose }: { bucket: string; stored?: Element; onClose: () => void }) {
  const [rule, setRule] = useState(() => ruleOf(stored));
  const section = { rule, change: (changed: Partial<Rule>) => setRule({ ...rule, ...changed }) };
  return (
    <SettingDialog
      bucket={bucket}
      title={stored ? "Edit rule" : "Add rule"}
      right="s3:PutLifecycleConfiguration"
      size="xl"
      onSave={() => saveRule(bucket, stored, rule)}
      onClose={onClose}
    >
      <Group gap="sm" align="flex-end">
        <TextInput
          label="Name"
          flex={1}
          value={rule.id}
          onChange={(event) => section.change({ id: event.currentTarget.value })}
          data-autofocus
        />
        <Checkbox
          label="Enabled"
          mb={8}
          checked={rule.enabled}
          onChange={() => section.change({ enabled: !rule.enabled })}
        />
      </Group>
      <FilterSection {...section} />
      <CurrentSection {...section} />
      <NoncurrentSection {...section} />
      <CleanupSection {...section} />
      {deletes(rule) && (
        <Notice tone="warning" title="This rule deletes data, including existing objects">
          <UserText text={`${describeFilter(rule.filter).join(", ")}: ${describeActions(rule).join(". ")}.`} />
        </Notice>
      )}
    </SettingDialog>
  );
}
