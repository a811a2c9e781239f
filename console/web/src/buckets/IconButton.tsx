import { ActionIcon } from "@mantine/core";
import type { LucideIcon } from "lucide-react";

import { disabledFor, useReadOnlyReason } from "../shared";

interface IconButtonProps {
  icon: LucideIcon;
  label: string;
  onClick: () => void;
  /** The button starts a change, so a replica disables it. */
  writes?: boolean;
}

export function IconButton({ icon: Icon, label, onClick, writes }: IconButtonProps) {
  const reason = useReadOnlyReason();
  return (
    <ActionIcon
      variant="subtle"
      color="gray"
      size={26}
      aria-label={label}
      title={label}
      onClick={onClick}
      {...(writes && disabledFor(reason))}
    >
      <Icon size={16} />
    </ActionIcon>
  );
}
