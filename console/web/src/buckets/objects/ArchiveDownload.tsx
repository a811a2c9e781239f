import { Button, Group, Stack } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";

import { Dialog, ErrorNotice, Loading } from "../../shared";
import { type Archive, downloadArchive } from "../api/archive";

/** `start` hands an archive to the browser. `status` shows that it is being prepared, or why it cannot be had. */
export function useArchiveDownload() {
  const { mutate, reset, error, isPending } = useMutation({ mutationFn: downloadArchive, gcTime: 0 });
  const status = (
    <>
      {isPending && <Loading label="Preparing the download…" />}
      <Dialog opened={error !== null} onClose={reset} title="Nothing was downloaded">
        <Stack gap="sm">
          <ErrorNotice error={error} />
          <Group justify="flex-end">
            <Button onClick={reset} data-autofocus>
              Done
            </Button>
          </Group>
        </Stack>
      </Dialog>
    </>
  );
  return { start: (archive: Archive) => void (isPending || mutate(archive)), status };
}
