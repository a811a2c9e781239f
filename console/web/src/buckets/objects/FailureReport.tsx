import { Button, Group, Stack, Text } from "@mantine/core";

import { DataTable, Dialog, ErrorNotice, formatCount, UserText } from "../../shared";
import type { Failure } from "../api/failures";
import { labelOf } from "./VersionLabel";

interface FailureReportProps {
  title: string;
  /** A sentence about the part that succeeded. */
  summary: string;
  failed: number;
  /** The first of the failures. */
  failures: Failure[];
  /** The error that ended the work early. */
  error?: unknown;
  onClose: () => void;
}

export function FailureReport({ title, summary, failed, failures, error, onClose }: FailureReportProps) {
  return (
    <Dialog opened onClose={onClose} title={title} size="xl">
      <Stack gap="sm">
        <Text size="sm">
          {summary} {failures.length < failed && `These are the first ${formatCount(failures.length)} failures.`}
        </Text>
        <ErrorNotice error={error} />
        {failed > 0 && (
          <DataTable
            label="Failures"
            rows={failures}
            rowKey={(_, index) => index}
            maxHeight={360}
            columns={[
              { header: "Key", cell: (failure) => <UserText text={labelOf(failure)} mono />, width: "45%" },
              { header: "Reason", cell: ({ reason }) => <UserText text={reason} /> },
            ]}
          />
        )}
        <Group justify="flex-end">
          <Button onClick={onClose} data-autofocus>
            Done
          </Button>
        </Group>
      </Stack>
    </Dialog>
  );
}
