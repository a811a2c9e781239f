import { Button, Group, NativeSelect, SimpleGrid, Stack, Text } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type FormEvent, useId, useState } from "react";

import {
  admin,
  ErrorNotice,
  Facts,
  Loading,
  Notice,
  Panel,
  PanelGrid,
  useAdmin,
  useQueryParams,
  UserText,
} from "../shared";
import type { Policy } from "./api";
import { CodeField, linesOf, TextField } from "./fields";
import { RecordLink } from "./RecordLink";

const callers = { user: "User", role: "Role", access_key: "Access key", anonymous: "Anonymous" };
const commonActions = [
  ...["GetObject", "PutObject", "DeleteObject", "ListBucket", "CreateBucket"].map((name) => `s3:${name}`),
  ...["GetTableData", "PutTableData", "CreateTable", "UpdateTableMetadataLocation"].map((name) => `s3tables:${name}`),
];

type Question = Record<"name" | "action" | "bucket" | "key" | "namespace" | "table" | "context", string> & {
  caller: keyof typeof callers;
};

interface Decision {
  allowed: boolean;
  explanation: string;
  principal: string;
  action: string;
  resource: string;
  policy: string;
  statement?: number;
  sid?: string;
  missing_keys: string[];
}

const isForTables = (action: string) => action.trim().toLowerCase().startsWith("s3tables:");

function bodyOf({ caller, name, action, bucket, key, namespace, table, context }: Question): object {
  const resource = isForTables(action) ? { bucket, namespace, table } : { bucket, key };
  return {
    [caller]: caller === "anonymous" || name,
    action: action.trim(),
    ...Object.fromEntries(Object.entries(resource).filter(([, value]) => value !== "")),
    context: linesOf(context),
  };
}

function Fields({ question, onChange }: { question: Question; onChange: (question: Question) => void }) {
  const list = useId();
  const field = (name: keyof Question) => ({
    value: question[name],
    onChange: (value: string) => onChange({ ...question, [name]: value }),
  });
  const forTables = isForTables(question.action);
  return (
    <>
      <SimpleGrid cols={2} spacing="sm">
        <NativeSelect
          label="Caller"
          data={Object.entries(callers).map(([value, label]) => ({ value, label }))}
          value={question.caller}
          onChange={(event) => field("caller").onChange(event.currentTarget.value)}
        />
        {question.caller !== "anonymous" && (
          <TextField label={question.caller === "access_key" ? "Key id" : "Name"} required {...field("name")} />
        )}
      </SimpleGrid>
      <TextField label="Action" required list={list} {...field("action")} />
      <datalist id={list}>
        {commonActions.map((action) => (
          <option key={action} value={action} />
        ))}
      </datalist>
      <TextField label={forTables ? "Warehouse" : "Bucket"} {...field("bucket")} />
      {forTables ? (
        <SimpleGrid cols={2} spacing="sm">
          <TextField label="Namespace" {...field("namespace")} />
          <TextField label="Table" {...field("table")} />
        </SimpleGrid>
      ) : (
        <TextField label="Object key" {...field("key")} />
      )}
      <CodeField
        label="Condition keys"
        description="One on each line, such as aws:SourceIp=10.0.0.7"
        rows={2}
        {...field("context")}
      />
    </>
  );
}

function Result({ decision }: { decision: Decision }) {
  const { allowed, policy, statement, sid, missing_keys } = decision;
  // Inline and bucket policies have no page.
  const hasPage = useAdmin<{ policies: Policy[] }>("policies").data?.policies.some(({ name }) => name === policy);
  return (
    <>
      <Notice tone={allowed ? "good" : "warning"} title={allowed ? "Allowed" : "Denied"}>
        <UserText text={decision.explanation} />
      </Notice>
      <Facts
        items={[
          ["Principal", <UserText text={decision.principal} mono />],
          ["Action", <UserText text={decision.action} mono />],
          ["Resource", <UserText text={decision.resource} mono />],
          !!policy && [
            "Policy",
            hasPage ? <RecordLink collection="policies" name={policy} /> : <UserText text={policy} />,
          ],
          !!statement && ["Statement", <UserText text={sid ? `${statement} (${sid})` : String(statement)} />],
          missing_keys.length > 0 && ["Keys without a value", <UserText text={missing_keys.join(", ")} mono />],
        ]}
      />
    </>
  );
}

export function Explain() {
  const given = useQueryParams();
  const caller = given.has("role") ? "role" : "user";
  const blank = { bucket: "", key: "", namespace: "", table: "", context: "" };
  const [question, setQuestion] = useState<Question>({
    ...blank,
    caller,
    name: given.get(caller) ?? "",
    action: "s3:GetObject",
  });
  const { mutate, data, error, isPending, isIdle } = useMutation({
    mutationFn: () => admin.post<Decision>("policy/explain", undefined, bodyOf(question)),
  });
  const submit = (event: FormEvent) => {
    event.preventDefault();
    mutate();
  };
  return (
    <PanelGrid>
      <Panel title="Request" description="Evaluates a request with the current policies, without executing it.">
        <form onSubmit={submit}>
          <Stack gap="sm">
            <Fields question={question} onChange={setQuestion} />
            <Group>
              <Button type="submit">Explain</Button>
            </Group>
          </Stack>
        </form>
      </Panel>
      <Panel
        title="Decision"
        description="It covers one action, and leaves out OPA and the policies of temporary sessions."
      >
        {isIdle && <Text size="sm">Describe a request to see which statement allows or denies it.</Text>}
        {isPending && <Loading />}
        <ErrorNotice error={error} right="firn:ExplainPolicy" />
        {data && <Result decision={data} />}
      </Panel>
    </PanelGrid>
  );
}
