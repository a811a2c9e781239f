import { Button, Group } from "@mantine/core";
import { type LucideIcon, Pencil, Trash2 } from "lucide-react";
import { useState } from "react";

import {
  type Column,
  ConfirmDialog,
  DataTable,
  Facts,
  Panel,
  QueryState,
  useAllowed,
  UserText,
  WriteButton,
} from "../../shared";
import { nodeOf, tagsOf } from "../api/documents";
import { useBucketQuery, useRefresh } from "../api/queries";
import { changeRule, readRules } from "../api/rules";
import { IconButton } from "../IconButton";
import type { RuleKind } from "./fields";
import { RuleForm } from "./RuleForm";

/** The form has no field for the tags of a filter, but they decide where a rule applies. */
function RuleFacts({ kind, stored }: { kind: RuleKind; stored: Element }) {
  const rule = nodeOf(stored);
  const facts = kind.fieldsOf(rule).map(({ label, input, read }): [string, string[]] => {
    return [label, input === "switch" ? [read(rule)[0] === "Enabled" ? "Yes" : "No"] : read(rule)];
  });
  const tags = [...stored.querySelectorAll("Filter, And")].flatMap(tagsOf);
  facts.push(["Tags", tags.map(({ key, value }) => `${key}=${value}`)]);
  return (
    <Facts
      items={facts.map(([label, values]) => values.length > 0 && [label, <UserText text={values.join(", ")} />])}
    />
  );
}

type Open = { dialog: "form"; stored?: Element } | { dialog: "removal"; stored: Element };

export function RulesPanel({ bucket, kind }: { bucket: string; kind: RuleKind }) {
  const { noun, writeAction } = kind;
  const rules = useBucketQuery(bucket, [kind.subresource], (signal) => readRules(bucket, kind, signal));
  const { writes } = useAllowed({ writes: [{ action: writeAction, bucket }, ...(kind.alsoNeeds?.(bucket) ?? [])] });
  const refresh = useRefresh(bucket);
  const [open, setOpen] = useState<Open>();
  const close = () => setOpen(undefined);
  const AddButton = kind.isLocal ? Button : WriteButton;
  const add = (
    <AddButton variant="default" size="xs" aria-label={`Add ${noun}`} onClick={() => setOpen({ dialog: "form" })}>
      Add
    </AddButton>
  );
  const buttons = (stored: Element, index: number) => {
    const button = (icon: LucideIcon, verb: string, dialog: Open["dialog"]) => {
      const label = `${verb} ${noun} ${index + 1}`;
      return <IconButton writes={!kind.isLocal} {...{ icon, label }} onClick={() => setOpen({ dialog, stored })} />;
    };
    return (
      <Group gap={2} justify="flex-end" wrap="nowrap">
        {button(Pencil, "Edit", "form")}
        {button(Trash2, "Remove", "removal")}
      </Group>
    );
  };
  const columns: Column<Element>[] = [{ header: "Rule", cell: (stored) => <RuleFacts kind={kind} stored={stored} /> }];
  if (writes) columns.push({ header: "Actions", hiddenHeader: true, cell: buttons });
  return (
    <Panel title={kind.title} description={kind.description} actions={writes && rules.isSuccess && add}>
      <QueryState query={rules} right={kind.readAction}>
        {(rows) => (
          <DataTable
            label={`${kind.title} rules`}
            {...{ rows, columns }}
            rowKey={(_, index) => index}
            empty={<div>No rules</div>}
          />
        )}
      </QueryState>
      {open?.dialog === "form" && (
        <RuleForm {...{ bucket, kind }} rules={rules.data ?? []} stored={open.stored} onClose={close} />
      )}
      {open?.dialog === "removal" && (
        <ConfirmDialog
          opened
          onClose={close}
          title={`Remove this ${noun}?`}
          confirmLabel="Remove"
          onConfirm={() => changeRule(bucket, kind, open.stored).then(refresh)}
          right={writeAction}
        >
          <RuleFacts kind={kind} stored={open.stored} />
        </ConfirmDialog>
      )}
    </Panel>
  );
}
