import { Group, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";

import {
  CodeBlock,
  type Column,
  FilteredTable,
  FormDialog,
  isDenied,
  Panel,
  QueryState,
  Time,
  UserText,
  useSession,
} from "../shared";
import { useChanged } from "./api";
import { EnabledBadge } from "./buttons";
import { KeyButtons } from "./KeyButtons";
import { createOwnKey, enableOwnKey, listOwnKeys, type OwnKey, removeOwnKey } from "./ownKeys";
import { policyOf } from "./policyText";
import { CreateButton, type CreatingDialogProps } from "./SecretDialog";

const columns: Column<OwnKey>[] = [
  { header: "Access key", cell: (key) => <UserText text={key.id} mono /> },
  { header: "Status", cell: (key) => <EnabledBadge enabled={key.enabled} /> },
  { header: "Created", cell: (key) => <Time ms={key.createdMs} relative />, wide: true },
  {
    header: "Actions",
    hiddenHeader: true,
    align: "right",
    cell: ({ id, enabled }) => (
      <Group gap={2} justify="flex-end">
        <KeyButtons
          id={id}
          enabled={enabled}
          change={{ right: "iam:UpdateAccessKey", send: (next) => enableOwnKey(id, next) }}
          remove={{ right: "iam:DeleteAccessKey", send: () => removeOwnKey(id) }}
        />
      </Group>
    ),
  },
];

function CreateDialog({ onClose, onCreated }: CreatingDialogProps) {
  const changed = useChanged();
  const submit = async () => {
    onCreated(await createOwnKey());
    await changed("Created the key.");
  };
  return (
    <FormDialog
      opened
      onClose={onClose}
      title="Create a key"
      submitLabel="Create"
      onSubmit={submit}
      right="iam:CreateAccessKey"
    >
      The new key has all your rights, and does not expire.
    </FormDialog>
  );
}

function MissingRights({ arn }: { arn: string }) {
  const policy = policyOf({
    Effect: "Allow",
    Action: ["iam:ListAccessKeys", "iam:CreateAccessKey", "iam:UpdateAccessKey", "iam:DeleteAccessKey"],
    Resource: arn.replace(/[^/]*$/, () => "${aws:username}"),
  });
  return (
    <>
      <Text size="sm">
        This policy lets users manage their own keys here. Without it, <code>mc admin accesskey create</code> can still
        create a service account for you.
      </Text>
      <CodeBlock label="policy" code={policy} />
    </>
  );
}

export function MyKeys() {
  const { arn } = useSession();
  const hasKeys = /^arn:aws:iam::\d+:(user\/|root$)/.test(arn);
  const query = useQuery({ queryKey: ["ownKeys"], queryFn: ({ signal }) => listOwnKeys(signal), enabled: hasKeys });
  return (
    <Panel
      title="My keys"
      description={
        <>
          You are signed in as <UserText text={arn} mono />.
        </>
      }
      actions={hasKeys && <CreateButton label="Create key" dialog={(props) => <CreateDialog {...props} />} />}
    >
      {hasKeys ? (
        <QueryState query={query} right="iam:ListAccessKeys">
          {(keys) => (
            <FilteredTable
              label="My keys"
              rows={keys}
              rowKey={(key) => key.id}
              searchText={(key) => key.id}
              columns={columns}
              empty="No access keys"
            />
          )}
        </QueryState>
      ) : (
        <Text size="sm">
          Only users have access keys. To get temporary credentials for a token of your identity provider, use{" "}
          <code>aws sts assume-role-with-web-identity</code>.
        </Text>
      )}
      {isDenied(query.error) && arn.includes(":user/") && <MissingRights arn={arn} />}
    </Panel>
  );
}
