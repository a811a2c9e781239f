import { Checkbox, Stack, Tabs, Text } from "@mantine/core";
import { useState } from "react";

import { CodeBlock, Facts, isUsable, Panel, TextLink, UserText, useSession } from "../../shared";
import { ENGINES } from "../data/engines";
import type { TabProps } from "./tab";

function OtherCatalog({ name }: { name: string }) {
  const session = useSession();
  return (
    <Panel title="Connect an engine">
      <Text>
        Engines reach this table through the catalog <UserText text={name} mono />, with that catalog&apos;s settings.
        They read its files from Firn.
      </Text>
      <Facts
        items={[
          ["S3 endpoint", <UserText text={session.s3_endpoint} mono />],
          ["Region", <UserText text={session.region} mono />],
          ["Addressing", "Path style"],
        ]}
      />
    </Panel>
  );
}

function KeyAdvice() {
  if (!isUsable(useSession(), "my-keys")) return "If you have none, ask an administrator.";
  return (
    <>
      Your keys are under <TextLink href="/identity/my-keys">My keys</TextLink>.
    </>
  );
}

export function ConnectTab({ table, loaded }: TabProps) {
  const { s3_endpoint: endpoint, region, arn } = useSession();
  // The catalog vends no credentials to the server's root key.
  const [s3Keys, setS3Keys] = useState(/^arn:aws:iam::[^:]*:root$/.test(arn));
  if (!loaded.built_in) return <OtherCatalog name={table.warehouse} />;
  const connection = { endpoint, region, table, s3Keys };
  return (
    <Panel title="Connect an engine">
      <Tabs defaultValue={ENGINES[0].name} keepMounted={false}>
        <Tabs.List aria-label="Engine">
          {ENGINES.map(({ name }) => (
            <Tabs.Tab key={name} value={name}>
              {name}
            </Tabs.Tab>
          ))}
        </Tabs.List>
        {ENGINES.map((engine) => (
          <Tabs.Panel key={engine.name} value={engine.name} pt="sm">
            <Stack gap="sm">
              <Text>
                {engine.instructions(connection)} Replace <code>KEY</code> and <code>SECRET</code> with an access key
                and its secret. <KeyAdvice />
              </Text>
              <CodeBlock label={`${engine.name} settings`} code={engine.settings(connection)} />
              {engine.canVend && (
                <Checkbox
                  label="Read and write the files with the access key"
                  description="The root key needs this. Otherwise the catalog vends temporary credentials."
                  checked={s3Keys}
                  onChange={(event) => setS3Keys(event.currentTarget.checked)}
                />
              )}
              <Text>Then read the table:</Text>
              <CodeBlock label={`${engine.name} query`} code={engine.query(connection)} />
            </Stack>
          </Tabs.Panel>
        ))}
      </Tabs>
    </Panel>
  );
}
