import { Button, SimpleGrid } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";

import { ProblemList } from "../overview/Health";
import type { Problem } from "../overview/status";
import {
  admin,
  ConfirmDialog,
  ErrorNotice,
  Facts,
  formatBytes,
  formatCount,
  Loading,
  Notice,
  notify,
  Panel,
  segment,
  Time,
  UserText,
} from "../shared";

export interface Tier {
  name: string;
  url: string;
  bucket: string;
  prefix: string;
  region: string;
  storage_class: string;
  added_unix_ms: number;
  objects: number;
  stored_bytes: number;
  referenced_bytes: number;
  pending_deletions: number;
  needs_recovery: boolean;
}

function TierFacts({ tier }: { tier: Tier }) {
  return (
    <SimpleGrid cols={{ base: 1, sm: 2 }} style={{ alignItems: "start" }}>
      <Facts
        items={[
          ["Stored", formatBytes(tier.stored_bytes)],
          ["Still in use", formatBytes(tier.referenced_bytes)],
          ["Remote objects", formatCount(tier.objects)],
          ["Pending deletions", formatCount(tier.pending_deletions)],
        ]}
      />
      <Facts
        items={[
          ["Endpoint", <UserText text={tier.url} />],
          ["Bucket", <UserText text={tier.prefix ? `${tier.bucket}/${tier.prefix}` : tier.bucket} />],
          tier.region !== "" && ["Region", <UserText text={tier.region} />],
          tier.storage_class !== "" && ["Storage class", <UserText text={tier.storage_class} />],
          ["Added", <Time ms={tier.added_unix_ms} />],
        ]}
      />
    </SimpleGrid>
  );
}

interface TierPanelProps {
  tier: Tier;
  /** Its entries of the health list. */
  problems: Problem[];
  onRemoved: () => unknown;
}

export function TierPanel({ tier, problems, onRemoved }: TierPanelProps) {
  const { name } = tier;
  const path = `tiers/${segment(name)}`;
  const check = useMutation({ mutationFn: () => admin.post(`${path}/check`) });
  const [isRemoving, setIsRemoving] = useState(false);
  async function remove() {
    await admin.delete(path);
    notify(`Removed the tier ${name}.`);
    await onRemoved();
  }
  const actions = (
    <>
      <Button variant="default" size="xs" aria-label={`Check ${name}`} onClick={() => check.mutate()}>
        Check
      </Button>
      <Button variant="default" size="xs" aria-label={`Remove ${name}`} onClick={() => setIsRemoving(true)}>
        Remove
      </Button>
    </>
  );
  return (
    <Panel title={name} actions={actions}>
      <ProblemList problems={problems} />
      {tier.needs_recovery && !problems.some(({ code }) => code === "tier_needs_recovery") && (
        <Notice tone="warning" title="This tier needs recovery">
          Some moved versions may be unreadable after a metadata restore. Run <code>firn tier recover {name}</code>.
        </Notice>
      )}
      <TierFacts tier={tier} />
      {check.isPending && <Loading label="Testing the remote store…" />}
      {check.isSuccess && <Notice tone="good">The remote store listed, wrote, read and deleted a test object.</Notice>}
      <ErrorNotice error={check.error} right="firn:CheckTier" />
      <ConfirmDialog
        opened={isRemoving}
        onClose={() => setIsRemoving(false)}
        title={`Remove the tier ${name}?`}
        confirmLabel="Remove"
        onConfirm={remove}
        right="firn:RemoveTier"
      >
        Only a tier that has no objects and that no lifecycle rule names can be removed. Its stored credentials are
        deleted.
      </ConfirmDialog>
    </Panel>
  );
}
