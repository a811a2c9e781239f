import { type ReactNode, useState } from "react";

import { CodeBlock, FormDialog, Panel } from "../shared";
import { useChanged } from "./api";
import { DialogButton } from "./buttons";
import { CodeField } from "./fields";
import { readablePolicy } from "./policyText";

interface Edit {
  right: string;
  save: (document: string) => Promise<unknown>;
}

interface DocumentPanelProps {
  title: string;
  description?: ReactNode;
  document: string;
  edit?: Edit;
}

function EditDialog({
  title,
  document,
  edit,
  onClose,
}: {
  title: string;
  document: string;
  edit: Edit;
  onClose: () => void;
}) {
  const changed = useChanged();
  const [text, setText] = useState(document);
  const submit = () => edit.save(text).then(() => changed(`Saved the ${title.toLowerCase()}.`));
  return (
    <FormDialog
      opened
      onClose={onClose}
      title={`Edit the ${title.toLowerCase()}`}
      submitLabel="Save"
      onSubmit={submit}
      right={edit.right}
      size="xl"
    >
      <CodeField
        label={title}
        description="The change takes effect at once."
        required
        data-autofocus
        rows={20}
        value={text}
        onChange={setText}
      />
    </FormDialog>
  );
}

/** A policy's JSON, which the server validates when it is saved. */
export function DocumentPanel({ title, description, document, edit }: DocumentPanelProps) {
  const readable = readablePolicy(document);
  const button = edit && (
    <DialogButton
      size="xs"
      label="Edit"
      right={edit.right}
      subject={title.toLowerCase()}
      dialog={(close) => <EditDialog title={title} document={readable} edit={edit} onClose={close} />}
    />
  );
  return (
    <Panel title={title} description={description} actions={button}>
      <CodeBlock label={`${title} JSON`} code={readable} wrap />
    </Panel>
  );
}
