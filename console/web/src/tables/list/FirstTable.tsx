import { Stack } from "@mantine/core";

import { CodeBlock, Panel, TextLink, useAllowed, UserText, useSession } from "../../shared";
import { firstTableProgram } from "../data/engines";
import { need } from "../data/names";
import classes from "../tables.module.css";

/** `warehouse` is empty if the user has not chosen one. */
export function FirstTable({ warehouse }: { warehouse: string }) {
  const { s3_endpoint: endpoint, region } = useSession();
  const table = { warehouse: warehouse || "lake", namespace: ["demo"], name: "cities" };
  const create = warehouse ? need("s3tables:CreateTable", table) : { action: "s3:CreateBucket", bucket: "lake" };
  if (!useAllowed({ create }).create) return null;
  return (
    <Panel
      title="Create your first table"
      description="Every bucket is an Iceberg warehouse. Engines create the tables, and Firn keeps them compact."
    >
      <ol className={classes.steps}>
        {!warehouse && (
          <li>
            On the <TextLink href="/buckets">Buckets</TextLink> page, create the bucket <code>lake</code>.
          </li>
        )}
        <li>
          Install PyIceberg: <code>pip install &quot;pyiceberg[pyarrow]&quot;</code>
        </li>
        <li>
          <Stack gap="xs">
            <span>
              Replace <code>KEY</code> and <code>SECRET</code> with an access key and its secret, and run this program.
              It creates a table in <UserText text={table.warehouse} />.
            </span>
            <CodeBlock label="Python program" code={firstTableProgram({ endpoint, region, table, s3Keys: true })} />
          </Stack>
        </li>
        <li>Come back to this page. The table&apos;s Connect tab has the settings for other engines.</li>
      </ol>
    </Panel>
  );
}
