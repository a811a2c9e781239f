import { Route, Switch } from "wouter";

import { useQueryParams, WriteScope } from "../shared";
import { BucketList } from "./BucketList";
import { LifecyclePage } from "./lifecycle/LifecyclePage";
import { Browser } from "./objects/Browser";
import { ObjectPage } from "./objects/ObjectPage";
import { SettingsPage } from "./settings/SettingsPage";

function BucketPage({ bucket, tab }: { bucket: string; tab?: string }) {
  const query = useQueryParams();
  const key = query.get("key");
  if (tab === "settings") return <SettingsPage bucket={bucket} />;
  if (tab === "lifecycle") return <LifecyclePage bucket={bucket} />;
  if (tab !== "object" || !key) return <Browser bucket={bucket} />;
  const object = { bucket, key, versionId: query.get("version") || undefined };
  return <ObjectPage key={JSON.stringify(object)} object={object} />;
}

export default function BucketsApp() {
  return (
    <Switch>
      <Route path="/buckets/:bucket/:tab?">
        {({ bucket, tab }) => (
          <WriteScope key={bucket} changes="bucket" bucket={bucket}>
            <BucketPage bucket={bucket} tab={tab} />
          </WriteScope>
        )}
      </Route>
      <Route>
        <WriteScope changes="new_buckets">
          <BucketList />
        </WriteScope>
      </Route>
    </Switch>
  );
}
