import type { ButtonProps } from "@mantine/core";
import { type ReactNode, useState } from "react";

import { IfAllowed, type Need, WriteButton } from "../../shared";

interface ActionButtonProps extends ButtonProps {
  needs: Need | Need[];
  dialog: (close: () => void) => ReactNode;
}

/** Opens the dialog of a change. It appears only for a user who may make that change. */
export function ActionButton({ needs, dialog, ...button }: ActionButtonProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <IfAllowed to={needs}>
      <WriteButton variant="default" {...button} onClick={() => setOpen(true)} />
      {isOpen && dialog(() => setOpen(false))}
    </IfAllowed>
  );
}
