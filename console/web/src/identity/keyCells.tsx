// The cells that all tables of keys share.
import { Text } from "@mantine/core";
import type { ReactNode } from "react";

import { StatusBadge, Time, UserText } from "../shared";
import { EnabledBadge } from "./buttons";
import type { OwnKey } from "./ownKeys";

export function KeyName({ row, children }: { row: OwnKey; children?: ReactNode }) {
  return (
    <>
      <UserText text={row.access_key} mono />
      {children}
      {row.description && (
        <Text component="div" size="xs" c="dimmed" maw={420}>
          <UserText text={row.description} />
        </Text>
      )}
    </>
  );
}

export function KeyStatus({ row }: { row: OwnKey }) {
  const isExpired = !!row.expires_unix_ms && row.expires_unix_ms <= Date.now();
  return isExpired ? <StatusBadge tone="warning">Expired</StatusBadge> : <EnabledBadge enabled={row.enabled} />;
}

export function KeyExpiry({ row }: { row: OwnKey }) {
  return row.expires_unix_ms ? <Time ms={row.expires_unix_ms} relative /> : "Never";
}
