import type { ReactNode } from "react";

import { formatBytes, PageHeader, PageTabs, plural, useAllowed } from "../shared";
import { bucketHref } from "./links";
import { useShownSettings } from "./settings/rights";
import { UploadPanel } from "./uploads/UploadPanel";
import { useUsage } from "./usage";

interface BucketHeaderProps {
  bucket: string;
  tab: "Objects" | "Lifecycle" | "Settings";
  actions?: ReactNode;
}

const manualPages = { Objects: "console.md#buckets", Lifecycle: "lifecycle.md", Settings: "bucket-access.md" } as const;

export function BucketHeader({ bucket, tab, actions }: BucketHeaderProps) {
  const usage = useUsage(bucket).data?.buckets[0];
  const base = bucketHref(bucket);
  const { lifecycle } = useAllowed({ lifecycle: { action: "s3:GetLifecycleConfiguration", bucket } });
  const hasSettings = Object.values(useShownSettings(bucket)).includes(true);
  const tabs = [
    { label: "Objects", href: base, isShown: true },
    { label: "Lifecycle", href: `${base}/lifecycle`, isShown: lifecycle },
    { label: "Settings", href: `${base}/settings`, isShown: hasSettings },
  ].filter(({ label, isShown }) => isShown || label === tab);
  return (
    <>
      <PageHeader
        title={bucket}
        crumbs={[{ label: "Buckets", href: "/buckets" }]}
        description={usage && `${plural(usage.objects, "object")}, ${formatBytes(usage.bytes)}`}
        actions={actions}
        manual={manualPages[tab]}
      />
      <PageTabs label="Bucket" tabs={tabs.map((each) => ({ ...each, active: each.label === tab }))} />
      <UploadPanel />
    </>
  );
}
