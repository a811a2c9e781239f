import { NativeSelect, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { Trash2 } from "lucide-react";
import { useState } from "react";

import {
  CodeBlock,
  ConfirmDialog,
  DataTable,
  IfAllowed,
  Notice,
  Panel,
  QueryState,
  UserText,
  WriteButton,
} from "../../shared";
import { useRefresh } from "../api/queries";
import { IconButton } from "../IconButton";
import {
  allowAnonymous,
  type AnonymousAccess,
  anonymousStatements,
  listOf,
  removeStatement,
  type Statement,
} from "./policies";
import { usePolicy } from "./Policy";
import { usePublicAccessBlock } from "./PublicAccessBlock";
import { SettingDialog } from "./Setting";

const ACCESS: { value: AnonymousAccess; label: string }[] = [
  { value: "download", label: "Download" },
  { value: "browse", label: "Download and list" },
  { value: "upload", label: "Upload and overwrite" },
];

function Editor({ bucket, onClose }: { bucket: string; onClose: () => void }) {
  const [prefix, setPrefix] = useInputState("");
  const [access, setAccess] = useInputState<AnonymousAccess>("download");
  const save = () => allowAnonymous(bucket, prefix, access);
  return (
    <SettingDialog
      bucket={bucket}
      title="Allow anonymous access"
      right="s3:PutBucketPolicy"
      onSave={save}
      onClose={onClose}
    >
      <TextInput label="Prefix" placeholder="public/" value={prefix} onChange={setPrefix} data-autofocus />
      <NativeSelect label="Access" data={ACCESS} value={access} onChange={setAccess} />
      <Notice tone="warning">
        Anyone who can reach the server gets this access to{" "}
        {prefix === "" ? "the whole bucket" : "all keys with the prefix"}.
      </Notice>
    </SettingDialog>
  );
}

function describe(named: string | string[] | undefined, excepted: string | string[] | undefined): string {
  const text = named === undefined ? `all except ${listOf(excepted).join(", ")}` : listOf(named).join(", ");
  return text.replaceAll("arn:aws:s3:::", "");
}

function Statements({ bucket, statements }: { bucket: string; statements: Statement[] }) {
  const refresh = useRefresh(bucket);
  const [removing, setRemoving] = useState<Statement>();
  const resources = ({ Resource, NotResource, Condition }: Statement) =>
    describe(Resource, NotResource) + (Condition ? ", with conditions" : "");
  return (
    <>
      <DataTable
        label="Anonymous access"
        rows={statements}
        rowKey={(_, index) => index}
        empty={<div>The policy allows nothing without credentials.</div>}
        columns={[
          { header: "Allows", cell: ({ Action, NotAction }) => <UserText text={describe(Action, NotAction)} /> },
          { header: "On", cell: (statement) => <UserText text={resources(statement)} /> },
          {
            header: "Actions",
            hiddenHeader: true,
            align: "right",
            cell: (statement, index) => (
              <IfAllowed to={{ action: "s3:PutBucketPolicy", bucket }}>
                <IconButton
                  writes
                  icon={Trash2}
                  label={`Remove statement ${index + 1}`}
                  onClick={() => setRemoving(statement)}
                />
              </IfAllowed>
            ),
          },
        ]}
      />
      {removing && (
        <ConfirmDialog
          opened
          onClose={() => setRemoving(undefined)}
          title="Remove this statement from the policy?"
          confirmLabel="Remove"
          onConfirm={() => removeStatement(bucket, removing).then(refresh)}
          right="s3:PutBucketPolicy"
        >
          <CodeBlock code={JSON.stringify(removing, null, 2)} label="Statement" />
        </ConfirmDialog>
      )}
    </>
  );
}

export function AnonymousAccessPanel({ bucket }: { bucket: string }) {
  const policy = usePolicy(bucket);
  const isRestricted = usePublicAccessBlock(bucket).data?.includes("RestrictPublicBuckets");
  const [isAdding, setIsAdding] = useState(false);
  const add = (
    <IfAllowed to={{ action: "s3:PutBucketPolicy", bucket }}>
      <WriteButton variant="default" size="xs" aria-label="Add anonymous access" onClick={() => setIsAdding(true)}>
        Add
      </WriteButton>
    </IfAllowed>
  );
  return (
    <Panel
      title="Anonymous access"
      description="Statements of the bucket policy that apply to everyone."
      actions={policy.isSuccess && add}
    >
      <QueryState query={policy} right="s3:GetBucketPolicy">
        {(text) => <Statements bucket={bucket} statements={anonymousStatements(text)} />}
      </QueryState>
      {isRestricted && <Notice tone="info">The public access block overrides statements that are public.</Notice>}
      {isAdding && <Editor bucket={bucket} onClose={() => setIsAdding(false)} />}
    </Panel>
  );
}
