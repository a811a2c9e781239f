import { Activity, Archive, BookOpen, Gauge, Globe, KeyRound, Layers, Table2, Users } from "lucide-react";

import { isUsable, useAllowed, useReachable, useSession } from "../shared";

/** The entries of the navigation that have something for this user. A hidden page still opens by its address. */
export function useSections() {
  const session = useSession();
  const has = (page: string) => isUsable(session, page);
  const { data, isError } = useReachable(!has("all-buckets") || !has("tables"));
  const may = useAllowed({ createBucket: has("all-buckets") ? [] : { action: "s3:CreateBucket" } });
  const hasBuckets = has("all-buckets") || may.createBucket || isError || !!data?.buckets.length;
  const hasTables = has("tables") || isError || !!data?.warehouses.length;
  return [
    { label: "Overview", path: "/", Icon: Gauge },
    hasBuckets && { label: "Buckets", path: "/buckets", Icon: Archive },
    hasTables && { label: "Tables", path: "/tables", Icon: Table2 },
    has("load") && { label: "Load", path: "/load", Icon: Activity },
    has("tiers") && { label: "Tiers", path: "/tiers", Icon: Layers },
    has("sites") && { label: "Sites", path: "/sites", Icon: Globe },
    has("identity") && { label: "Identity", path: "/identity", Icon: Users },
    !has("identity") && has("my-keys") && { label: "My keys", path: "/identity/my-keys", Icon: KeyRound },
    { label: "Manual", path: "/manual", Icon: BookOpen },
  ].filter((section) => section !== false);
}
