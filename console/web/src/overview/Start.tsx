import { List } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";

import {
  CopyButton,
  DataTable,
  Facts,
  Panel,
  PanelGrid,
  QueryState,
  s3Xml,
  segment,
  TextLink,
  UserText,
  useSession,
  xmlChildren,
  xmlText,
} from "../shared";

const bucketsShown = 8;

async function firstBuckets(signal: AbortSignal): Promise<string[]> {
  const [buckets] = xmlChildren(await s3Xml({ query: { "max-buckets": bucketsShown }, signal }), "Buckets");
  return xmlChildren(buckets, "Bucket").flatMap((bucket) => xmlText(bucket, "Name") ?? []);
}

function OwnBuckets() {
  const query = useQuery({ queryKey: ["first buckets"], queryFn: ({ signal }) => firstBuckets(signal) });
  const link = (name: string) => (
    <TextLink href={`/buckets/${segment(name)}`}>
      <UserText text={name} />
    </TextLink>
  );
  return (
    <Panel title="Your buckets" actions={<TextLink href="/buckets">All buckets</TextLink>}>
      <QueryState query={query} right="s3:ListAllMyBuckets">
        {(names) => (
          <DataTable
            label="Your buckets"
            rows={names}
            rowKey={(name) => name}
            columns={[{ header: "Name", cell: link }]}
            empty="No buckets yet"
          />
        )}
      </QueryState>
    </Panel>
  );
}

function Copyable({ value, label }: { value: string; label: string }) {
  return (
    <>
      <UserText text={value} mono /> <CopyButton value={value} label={label} />
    </>
  );
}

/** The first page of a user who may not see the server's status. */
export function Start() {
  const { s3_endpoint: endpoint, region, arn } = useSession();
  return (
    <PanelGrid>
      <OwnBuckets />
      <Panel title="Connect a client">
        <Facts
          items={[
            ["S3 endpoint", <Copyable value={endpoint} label="the S3 endpoint" />],
            ["Iceberg catalog", <Copyable value={`${endpoint}/_iceberg`} label="the catalog's address" />],
            ["Region", region],
            ["Identity", <UserText text={arn} mono />],
          ]}
        />
        <List size="sm" spacing={4}>
          <List.Item>
            <TextLink href="/identity/my-keys">Create an access key</TextLink> for a client.
          </List.Item>
          <List.Item>
            <TextLink href="/tables">Open a table</TextLink> to see the settings for each engine.
          </List.Item>
        </List>
      </Panel>
    </PanelGrid>
  );
}
