import type { UseQueryResult } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";

import { FormDialog, type Need, notify, Panel, QueryState, useAllowed, WriteButton } from "../../shared";
import { useRefresh } from "../api/queries";

export interface EditorProps<T> {
  value: T;
  onClose: () => void;
}

interface SettingPanelProps<T> {
  title: string;
  description?: string;
  query: UseQueryResult<T>;
  /** The action that reading needs. */
  right: string;
  /** The right to change it. */
  editNeeds: Need;
  editor: (props: EditorProps<T>) => ReactNode;
  children: (value: T) => ReactNode;
}

/** Shows one setting, with a button that opens its editor. */
export function SettingPanel<T>(props: SettingPanelProps<T>) {
  const { title, description, query, right, editNeeds, editor, children } = props;
  const { edits } = useAllowed({ edits: editNeeds });
  const [edited, setEdited] = useState<{ value: T }>();
  // The editor starts from the stored value, which another client may have changed since the page was loaded.
  const edit = async () => {
    const fresh = await query.refetch();
    if (fresh.isSuccess) setEdited({ value: fresh.data });
  };
  const button = (
    <WriteButton variant="default" size="xs" aria-label={`Edit ${title.toLowerCase()}`} onClick={() => void edit()}>
      Edit
    </WriteButton>
  );
  return (
    <Panel title={title} description={description} actions={edits && query.isSuccess && button}>
      <QueryState query={query} right={right}>
        {(value) => <div>{children(value)}</div>}
      </QueryState>
      {edited && editor({ value: edited.value, onClose: () => setEdited(undefined) })}
    </Panel>
  );
}

interface SettingDialogProps {
  bucket: string;
  title: string;
  /** The action that saving needs. */
  right: string;
  size?: string;
  onSave: () => Promise<unknown>;
  onClose: () => void;
  children: ReactNode;
}

export function SettingDialog({ bucket, title, right, size, onSave, onClose, children }: SettingDialogProps) {
  const refresh = useRefresh(bucket);
  async function submit() {
    await onSave();
    await refresh();
    notify("Saved.");
  }
  return (
    <FormDialog opened submitLabel="Save" onSubmit={submit} {...{ title, right, size, onClose }}>
      {children}
    </FormDialog>
  );
}
