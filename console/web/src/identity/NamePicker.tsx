import { Checkbox, Fieldset, Stack, Text } from "@mantine/core";
import { useState } from "react";

import { formatCount, isDenied, QueryState, ScrollBox, useAdmin, UserText } from "../shared";
import { CodeField, linesOf, TextField } from "./fields";

const shownMax = 100;
const filteredMin = 6;

interface NamePickerProps {
  label: string;
  collection: "users" | "groups" | "policies";
  /** Names that are not offered. */
  taken?: string[];
  value: string[];
  onChange: (names: string[]) => void;
}

function Choices({ names, label, value, onChange }: NamePickerProps & { names: string[] }) {
  const [filter, setFilter] = useState("");
  const matches = names.filter((name) => name.toLowerCase().includes(filter.trim().toLowerCase()));
  const toggle = (name: string) =>
    onChange(value.includes(name) ? value.filter((each) => each !== name) : [...value, name]);
  return (
    <Stack gap={6}>
      {names.length >= filteredMin && (
        <TextField
          size="xs"
          aria-label={`Filter ${label.toLowerCase()}`}
          placeholder="Filter"
          value={filter}
          onChange={setFilter}
          onKeyDown={(event) => event.key === "Enter" && event.preventDefault()}
        />
      )}
      <ScrollBox label={label} maxHeight={168}>
        <Stack gap={8} p={4}>
          {matches.slice(0, shownMax).map((name) => (
            <Checkbox
              key={name}
              label={<UserText text={name} />}
              checked={value.includes(name)}
              onChange={() => toggle(name)}
            />
          ))}
        </Stack>
      </ScrollBox>
      <Text size="xs" c="dimmed">
        {names.length === 0
          ? "There are none to choose."
          : `${formatCount(value.length)} of ${formatCount(names.length)} selected.`}
        {matches.length > shownMax && " Filter to find the others."}
      </Text>
    </Stack>
  );
}

function TypedNames({ label, onChange }: NamePickerProps) {
  const [text, setText] = useState("");
  const change = (next: string) => {
    setText(next);
    onChange(linesOf(next));
  };
  return <CodeField label={label} description="One name on each line." rows={3} value={text} onChange={change} />;
}

/** Chooses users, groups or policies. A user who may not list them types their names. */
export function NamePicker(props: NamePickerProps) {
  const { label, collection, taken = [] } = props;
  const query = useAdmin<Record<string, { name: string }[]>>(collection);
  if (isDenied(query.error)) return <TypedNames {...props} />;
  const offered = (rows: { name: string }[] = []) =>
    rows.map((row) => row.name).filter((name) => !taken.includes(name));
  return (
    <Fieldset legend={label} p="xs" miw={0}>
      <QueryState query={query}>{(list) => <Choices {...props} names={offered(list[collection])} />}</QueryState>
    </Fieldset>
  );
}
