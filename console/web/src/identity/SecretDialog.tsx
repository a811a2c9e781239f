import { Button, Group, Stack, Text } from "@mantine/core";
import { type ReactNode, useState } from "react";

import { CodeBlock, Dialog, Notice, useSession, WriteButton } from "../shared";
import type { NewKey } from "./api";
import { useOffered } from "./buttons";

function SecretDialog({ created, onClose }: { created: NewKey; onClose: () => void }) {
  const fields = {
    "Access key": created.access_key,
    "Secret key": created.secret_key,
    "S3 endpoint": useSession().s3_endpoint,
  };
  return (
    <Dialog opened onClose={onClose} title="New access key" size="lg">
      {/* The focus starts on no button, so that a second Enter from the form does not discard the secret. */}
      <Stack gap="sm" tabIndex={-1} data-autofocus style={{ outline: "none" }}>
        <Notice tone="warning">Copy the secret key now. It is shown only once.</Notice>
        {Object.entries(fields).map(([label, value]) => (
          <div key={label}>
            <Text size="sm" fw={500}>
              {label}
            </Text>
            <CodeBlock label={label} code={value} wrap />
          </div>
        ))}
        <Group justify="flex-end">
          <Button onClick={onClose}>Done</Button>
        </Group>
      </Stack>
    </Dialog>
  );
}

export interface CreatingDialogProps {
  onClose: () => void;
  onCreated: (key: NewKey) => void;
}

interface CreateButtonProps {
  label: string;
  right?: string;
  dialog: (props: CreatingDialogProps) => ReactNode;
}

/**
 * Opens a form that may create a key, and then shows that key. The secret exists only in this component's state, until
 * its dialog closes. It must never pass through a query, a mutation's result or an address.
 */
export function CreateButton({ label, right, dialog }: CreateButtonProps) {
  const [stage, setStage] = useState<"closed" | "form" | NewKey>("closed");
  const closeForm = () => setStage((current) => (current === "form" ? "closed" : current));
  if (!useOffered(right)) return null;
  return (
    <>
      <WriteButton onClick={() => setStage("form")}>{label}</WriteButton>
      {stage === "form" && dialog({ onClose: closeForm, onCreated: setStage })}
      {typeof stage === "object" && <SecretDialog created={stage} onClose={() => setStage("closed")} />}
    </>
  );
}
