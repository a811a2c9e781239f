import { Button, Group, TextInput } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { type ReactNode, useState } from "react";

import {
  ConfirmDialog,
  CopyButton,
  Facts,
  formatBytes,
  formatCount,
  FormDialog,
  Panel,
  Time,
  useAllowed,
  UserText,
  WriteButton,
} from "../../shared";
import { type ObjectInfo, type ObjectRef, restoreFromTier, writeLegalHold } from "../api/objects";
import { useRefresh } from "../api/queries";
import { useObjectLock } from "../settings/ObjectLock";
import { PairTable } from "../Tags";

const METADATA_PREFIX = "x-amz-meta-";

interface DetailsProps {
  object: ObjectRef;
  info: ObjectInfo;
}

export function isRestoring({ headers }: ObjectInfo): boolean {
  return headers["x-amz-restore"]?.includes('ongoing-request="true"') ?? false;
}

function expiryDate(header: string | undefined): ReactNode {
  const date = /expiry-date="([^"]+)"/.exec(header ?? "")?.[1];
  return date && <Time ms={Date.parse(date)} />;
}

function encryptionOf({ headers }: ObjectInfo): string {
  const algorithm = headers["x-amz-server-side-encryption"];
  if (algorithm !== "aws:kms") return algorithm ? "SSE-S3" : "None";
  return `SSE-KMS, key ${headers["x-amz-server-side-encryption-aws-kms-key-id"] ?? "default"}`;
}

function factsOf({ object, info }: DetailsProps): [string, ReactNode][] {
  const { headers, size } = info;
  const path = `s3://${object.bucket}/${object.key}`;
  const text = (value: string | undefined, mono = false) => value && <UserText text={value} mono={mono} />;
  const retainedUntil = headers["x-amz-object-lock-retain-until-date"];
  const localUntil = expiryDate(headers["x-amz-restore"]);
  const mode = headers["x-amz-object-lock-mode"] === "COMPLIANCE" ? "Compliance" : "Governance";
  return [
    [
      "Path",
      <>
        {text(path)} <CopyButton value={path} label="S3 path" />
      </>,
    ],
    ["Size", formatBytes(size) + (size >= 1024 ? ` (${formatCount(size)} bytes)` : "")],
    ["Modified", <Time ms={Date.parse(headers["last-modified"] ?? "")} />],
    ["Content type", text(info.contentType)],
    ["Content encoding", text(headers["content-encoding"])],
    ["Disposition", text(headers["x-firn-object-content-disposition"])],
    ["Cache control", text(headers["x-firn-object-cache-control"])],
    ["ETag", text(info.etag.replaceAll('"', ""), true)],
    ["Version", text(headers["x-amz-version-id"], true)],
    ["Storage class", headers["x-amz-storage-class"] ?? "STANDARD"],
    ["Tier", headers["x-firn-tier"]],
    ["Local copy", isRestoring(info) ? "Restoring…" : localUntil && <>Until {localUntil}</>],
    ["Encryption", text(encryptionOf(info))],
    [
      "Retention",
      retainedUntil && (
        <>
          {mode}, until <Time ms={Date.parse(retainedUntil)} />
        </>
      ),
    ],
    ["Legal hold", headers["x-amz-object-lock-legal-hold"] === "ON" && "On"],
    ["Expires", expiryDate(headers["x-amz-expiration"])],
    ["Replication", headers["x-amz-replication-status"]],
  ];
}

function Restore({ object }: DetailsProps) {
  const refresh = useRefresh(object.bucket);
  const [isOpen, setIsOpen] = useState(false);
  const [days, setDays] = useInputState("7");
  return (
    <>
      <Button variant="default" size="xs" onClick={() => setIsOpen(true)}>
        Restore from tier
      </Button>
      <FormDialog
        opened={isOpen}
        onClose={() => setIsOpen(false)}
        title="Restore a local copy"
        submitLabel="Restore"
        onSubmit={() => restoreFromTier(object, days).then(refresh)}
        right="s3:RestoreObject"
      >
        <TextInput
          label="Days to keep the copy"
          description="The object can be read without a restore. A local copy saves requests to the tier."
          type="number"
          min={1}
          max={36500}
          required
          value={days}
          onChange={setDays}
          data-autofocus
        />
      </FormDialog>
    </>
  );
}

function LegalHold({ object, info }: DetailsProps) {
  const refresh = useRefresh(object.bucket);
  const [isOpen, setIsOpen] = useState(false);
  const isOn = info.headers["x-amz-object-lock-legal-hold"] === "ON";
  const label = isOn ? "Lift legal hold" : "Place legal hold";
  return (
    <>
      <WriteButton variant="default" size="xs" onClick={() => setIsOpen(true)}>
        {label}
      </WriteButton>
      <ConfirmDialog
        opened={isOpen}
        onClose={() => setIsOpen(false)}
        title={`${label}?`}
        confirmLabel={label}
        danger={isOn}
        onConfirm={() => writeLegalHold(object, !isOn).then(refresh)}
        right="s3:PutObjectLegalHold"
      >
        A version under legal hold cannot be deleted by users or by lifecycle rules.
      </ConfirmDialog>
    </>
  );
}

export function ObjectDetails({ object, info }: DetailsProps) {
  const { bucket } = object;
  const may = useAllowed({
    restore: { action: "s3:RestoreObject", bucket, key: object.key },
    hold: { action: "s3:PutObjectLegalHold", bucket, key: object.key },
  });
  const offersHold = useObjectLock(bucket).data?.isOn && may.hold;
  const offersRestore = info.headers["x-firn-tier"] !== undefined && may.restore;
  const metadata = Object.entries(info.headers)
    .filter(([name]) => name.startsWith(METADATA_PREFIX))
    .map(([name, value = ""]) => ({ key: name.slice(METADATA_PREFIX.length), value }));
  return (
    <>
      <Panel title="Details">
        <Facts items={factsOf({ object, info }).filter(([, value]) => Boolean(value))} />
        {(offersRestore || offersHold) && (
          <Group gap="xs">
            {offersRestore && <Restore object={object} info={info} />}
            {offersHold && <LegalHold object={object} info={info} />}
          </Group>
        )}
      </Panel>
      {metadata.length > 0 && (
        <Panel title="Metadata">
          <PairTable label="Metadata" pairs={metadata} />
        </Panel>
      )}
    </>
  );
}
