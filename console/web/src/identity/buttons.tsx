import { Button, type ButtonProps } from "@mantine/core";
import { type ReactNode, useState } from "react";

import { ConfirmDialog, StatusBadge, useAllowed, UserText, visibleText, WriteButton } from "../shared";

/** The look of a button in a table's row. */
export const inRow = { variant: "subtle", size: "compact-sm" } as const;

/** Whether to offer a control that needs an action on the server. The session itself lists those on one's own keys. */
export function useOffered(right: string | undefined): boolean | undefined {
  return useAllowed({ offered: right?.startsWith("firn:") ? { action: right } : [] }).offered;
}

interface DialogButtonProps extends ButtonProps {
  label: string;
  /** The button is hidden from those who lack this action. */
  right: string;
  /** The record that the button acts on. It tells the buttons of a table apart for screen readers. */
  subject?: string;
  /** Called when the dialog opens, so a reload of the page's data does not change an open dialog. */
  dialog: (close: () => void) => ReactNode;
  /** The dialog changes nothing, so it also opens at a replica. */
  onlyShows?: boolean;
}

export function DialogButton({ label, right, subject, dialog, onlyShows, ...look }: DialogButtonProps) {
  const Opener = onlyShows ? Button : WriteButton;
  const [opened, setOpened] = useState<ReactNode>();
  if (!useOffered(right)) return null;
  return (
    <>
      <Opener
        variant="default"
        {...look}
        aria-label={subject && `${label} ${visibleText(subject)}`}
        onClick={() => setOpened(dialog(() => setOpened(undefined)))}
      >
        {label}
      </Opener>
      {opened}
    </>
  );
}

interface ConfirmButtonProps extends ButtonProps {
  label: string;
  subject: string;
  right: string;
  onConfirm: () => Promise<void>;
  danger?: boolean;
  typeToConfirm?: string;
  /** The consequences. */
  children: ReactNode;
}

export function ConfirmButton(props: ConfirmButtonProps) {
  const { label, subject, right, onConfirm, danger = true, typeToConfirm, children, ...look } = props;
  const dialog = (close: () => void) => (
    <ConfirmDialog
      opened
      onClose={close}
      title={
        <>
          {label} <UserText text={subject} />?
        </>
      }
      confirmLabel={label}
      {...{ right, onConfirm, danger, typeToConfirm }}
    >
      {children}
    </ConfirmDialog>
  );
  return <DialogButton {...look} label={label} right={right} subject={subject} dialog={dialog} />;
}

export function EnabledBadge({ enabled }: { enabled: boolean }) {
  return <StatusBadge tone={enabled ? "good" : "neutral"}>{enabled ? "Enabled" : "Disabled"}</StatusBadge>;
}
