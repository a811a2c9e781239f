import { ActionIcon, Group, Text } from "@mantine/core";
import { ChevronFirst, ChevronLeft, ChevronRight, type LucideIcon } from "lucide-react";

/** A button without a handler is disabled. */
export interface PageHandlers {
  onFirst?: () => void;
  onPrevious?: () => void;
  onNext?: () => void;
}

/** Nothing if there is only one page. */
export function PageButtons({ onFirst, onPrevious, onNext }: PageHandlers) {
  if (!onFirst && !onNext) return null;
  // A button with the attribute `disabled` would lose the focus on the last page.
  const button = (Icon: LucideIcon, label: string, onClick?: () => void) => (
    <ActionIcon
      variant="default"
      size="lg"
      aria-label={label}
      title={label}
      onClick={onClick}
      aria-disabled={!onClick}
      data-disabled={!onClick || undefined}
    >
      <Icon size={16} />
    </ActionIcon>
  );
  return (
    <Group gap={4}>
      {button(ChevronFirst, "First page", onFirst)}
      {button(ChevronLeft, "Previous page", onPrevious)}
      {button(ChevronRight, "Next page", onNext)}
    </Group>
  );
}

export function Pager({ summary, ...handlers }: PageHandlers & { summary: string }) {
  return (
    <Group justify="space-between" gap="xs">
      <Text size="sm" c="dimmed" role="status">
        {summary}
      </Text>
      <PageButtons {...handlers} />
    </Group>
  );
}
