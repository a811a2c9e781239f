import { Button, Group, TextInput } from "@mantine/core";
import { type FormEvent, useState } from "react";

import { href, navigate, Panel } from "../../shared";
import { parseTableName, tableHref } from "../data/names";

export function OpenByName() {
  const [name, setName] = useState("");
  const [isInvalid, setInvalid] = useState(false);
  const open = (event: FormEvent) => {
    event.preventDefault();
    const table = parseTableName(name);
    if (table) navigate(tableHref(table));
    else if (name.trim() && !name.includes("/")) navigate(href("/tables", { warehouse: name.trim() }));
    else setInvalid(true);
  };
  return (
    <Panel title="Open by name" description="For a warehouse or table that these lists leave out.">
      <form onSubmit={open}>
        <Group gap="xs" align="flex-start">
          <TextInput
            aria-label="Warehouse or table"
            placeholder="lake, or lake/sales.orders"
            value={name}
            error={isInvalid && "Enter WAREHOUSE or WAREHOUSE/NAMESPACE.TABLE."}
            onChange={(event) => {
              setName(event.currentTarget.value);
              setInvalid(false);
            }}
            flex="0 1 360px"
          />
          <Button type="submit" variant="default">
            Open
          </Button>
        </Group>
      </form>
    </Panel>
  );
}
