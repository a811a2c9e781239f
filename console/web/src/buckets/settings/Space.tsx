import { isDenied, Panel, QueryState, type Space, SpaceFacts, useAdmin } from "../../shared";

export function SpacePanel({ bucket }: { bucket: string }) {
  const usage = useAdmin<{ buckets: { space?: Space }[] }>("usage", { bucket, space: "true" });
  if (isDenied(usage.error)) return null;
  return (
    <Panel title="Space" description="Tables are measured about once an hour. Later changes count as other objects.">
      <QueryState query={usage}>{({ buckets }) => <SpaceFacts space={buckets[0]?.space ?? {}} />}</QueryState>
    </Panel>
  );
}
