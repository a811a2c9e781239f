import { useChanged } from "./api";
import { ConfirmButton, inRow } from "./buttons";

interface KeyButtonsProps {
  id: string;
  enabled: boolean;
  change?: { right: string; send: (enabled: boolean) => Promise<unknown> };
  remove?: { right: string; send: () => Promise<unknown> };
}

/** Disables, enables and removes a key, as far as the caller has a way to. */
export function KeyButtons({ id, enabled, change, remove }: KeyButtonsProps) {
  const changed = useChanged();
  return (
    <>
      {change && (
        <ConfirmButton
          {...inRow}
          label={enabled ? "Disable" : "Enable"}
          subject={id}
          danger={enabled}
          right={change.right}
          onConfirm={() =>
            change.send(!enabled).then(() => changed(`${enabled ? "Disabled" : "Enabled"} the key ${id}.`))
          }
        >
          {enabled
            ? "The key and its sessions, including those in this console, are rejected until you enable it again."
            : "The key is accepted again."}
        </ConfirmButton>
      )}
      {remove && (
        <ConfirmButton
          {...inRow}
          color="red"
          label="Remove"
          subject={id}
          right={remove.right}
          onConfirm={() => remove.send().then(() => changed(`Removed the key ${id}.`))}
        >
          Clients that use the key stop working, and its sessions end. This cannot be undone.
        </ConfirmButton>
      )}
    </>
  );
}
