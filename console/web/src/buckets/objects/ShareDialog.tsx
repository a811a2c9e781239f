import { Button, Group, NativeSelect, Stack, Text } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useMutation } from "@tanstack/react-query";

import { CodeBlock, consoleApi, Dialog, ErrorNotice, Time, UserText } from "../../shared";
import type { ObjectRef } from "../api/objects";

const LIFETIMES = [
  { label: "15 minutes", value: "900" },
  { label: "1 hour", value: "3600" },
  { label: "12 hours", value: "43200" },
  { label: "1 day", value: "86400" },
  { label: "7 days", value: "604800" },
];

interface Link {
  url: string;
  expires_ms: number;
}

export function ShareDialog({
  object: { bucket, key, versionId },
  onClose,
}: {
  object: ObjectRef;
  onClose: () => void;
}) {
  const [seconds, setSeconds] = useInputState("3600");
  const body = { bucket, key, version_id: versionId, expires_seconds: Number(seconds) };
  const link = useMutation({ mutationFn: () => consoleApi.post<Link>("share", undefined, body), gcTime: 0 });
  return (
    <Dialog opened onClose={onClose} title="Share object" size="lg">
      <Stack gap="sm">
        <Text size="sm">
          Anyone with the link can download {versionId && "this version of "}
          <UserText text={key} mono /> until the link expires.
        </Text>
        <Group align="flex-end" gap="xs">
          <NativeSelect
            label="Valid for"
            data={LIFETIMES}
            value={seconds}
            onChange={(event) => {
              setSeconds(event);
              link.reset();
            }}
            data-autofocus
          />
          <Button onClick={() => link.mutate()}>Create link</Button>
        </Group>
        <ErrorNotice error={link.error} right={versionId ? "s3:GetObjectVersion" : "s3:GetObject"} />
        {link.data && (
          <>
            <CodeBlock code={link.data.url} label="Link" wrap />
            <Text size="sm" c="dimmed" role="status">
              The link expires at <Time ms={link.data.expires_ms} />.
            </Text>
          </>
        )}
      </Stack>
    </Dialog>
  );
}
