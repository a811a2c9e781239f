import { Button, Group, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";

import { formatCount } from "../shared";

interface PagedProps<Row> {
  /** A plural noun. */
  label: string;
  rows: readonly Row[];
  size?: number;
  /** The first page is shown again when this changes. */
  resetOn?: string;
  children: (rows: Row[]) => ReactNode;
}

export function Paged<Row>({ label, rows, size = 25, resetOn, children }: PagedProps<Row>) {
  const [chosen, setChosen] = useState({ resetOn, page: 0 });
  const pages = Math.max(1, Math.ceil(rows.length / size));
  const page = chosen.resetOn === resetOn ? Math.min(chosen.page, pages - 1) : 0;
  const shown = rows.slice(page * size, (page + 1) * size);
  // A disabled button would lose the focus.
  const button = (text: string, to: number) => {
    const isOff = to < 0 || to >= pages || undefined;
    const turn = () => isOff ?? setChosen({ resetOn, page: to });
    return (
      <Button variant="default" size="xs" aria-disabled={isOff} data-disabled={isOff} onClick={turn}>
        {text}
      </Button>
    );
  };
  return (
    <>
      {children(shown)}
      {pages > 1 && (
        <Group component="nav" aria-label={`Pages of ${label}`} justify="flex-end" gap="xs">
          <Text size="sm" c="dimmed" role="status">
            {formatCount(page * size + 1)}–{formatCount(page * size + shown.length)} of {formatCount(rows.length)}
          </Text>
          {button("Previous", page - 1)}
          {button("Next", page + 1)}
        </Group>
      )}
    </>
  );
}
