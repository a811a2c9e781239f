import { Button, Group, Text } from "@mantine/core";

interface PagerProps {
  summary: string;
  /** A button without a handler is disabled. */
  onFirst?: () => void;
  onPrevious?: () => void;
  onNext?: () => void;
}

export function Pager({ summary, onFirst, onPrevious, onNext }: PagerProps) {
  // A button with the attribute `disabled` would lose the focus on the last page.
  const button = (label: string, onClick?: () => void) => (
    <Button
      variant="default"
      size="xs"
      onClick={onClick}
      aria-disabled={!onClick}
      data-disabled={!onClick || undefined}
    >
      {label}
    </Button>
  );
  return (
    <Group justify="space-between" gap="xs">
      <Text size="sm" c="dimmed" role="status">
        {summary}
      </Text>
      {(onFirst || onNext) && (
        <Group gap="xs">
          {button("First", onFirst)}
          {button("Previous", onPrevious)}
          {button("Next", onNext)}
        </Group>
      )}
    </Group>
  );
}
