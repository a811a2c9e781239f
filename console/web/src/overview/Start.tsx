import { List } from "@mantine/core";
import type { ReactNode } from "react";

import {
  DataTable,
  EmptyState,
  href,
  isUsable,
  Panel,
  PanelGrid,
  QueryState,
  type Reachable,
  segment,
  TextLink,
  useReachable,
  UserText,
  useSession,
} from "../shared";
import { Connect } from "./Connect";

const placesShown = 8;

interface Place {
  name: string;
  href: string;
}

function Places({ title, places, all }: { title: string; places: Place[]; all: ReactNode }) {
  if (places.length === 0) return null;
  const link = (place: Place) => (
    <TextLink href={place.href}>
      <UserText text={place.name} />
    </TextLink>
  );
  return (
    <Panel title={title} actions={all}>
      <DataTable
        label={title}
        rows={places.slice(0, placesShown)}
        rowKey={({ name }) => name}
        columns={[{ header: "Name", cell: link }]}
      />
    </Panel>
  );
}

function OwnPlaces({ buckets, warehouses }: Reachable) {
  if (buckets.length === 0 && warehouses.length === 0) {
    return (
      <Panel title="Your buckets">
        <EmptyState title="None yet">Buckets and tables appear here once you have access to them.</EmptyState>
      </Panel>
    );
  }
  return (
    <>
      <Places
        title="Your buckets"
        places={buckets.map(({ name }) => ({ name, href: `/buckets/${segment(name)}` }))}
        all={<TextLink href="/buckets">All buckets</TextLink>}
      />
      <Places
        title="Your warehouses"
        places={warehouses.map((name) => ({ name, href: href("/tables", { warehouse: name }) }))}
        all={<TextLink href="/tables">All tables</TextLink>}
      />
    </>
  );
}

/** The first page of a user who may not see the server's status. */
export function Start() {
  const session = useSession();
  const query = useReachable();
  const mayCreateKeys = isUsable(session, "my-keys") && session.key_actions.some((each) => each.includes(":Create"));
  return (
    <PanelGrid>
      <QueryState query={query}>{(reachable) => <OwnPlaces {...reachable} />}</QueryState>
      <Connect identity={session.arn}>
        <List size="sm" spacing={4}>
          {mayCreateKeys && (
            <List.Item>
              <TextLink href="/identity/my-keys">Create an access key</TextLink> for a client.
            </List.Item>
          )}
          {!!query.data?.warehouses.length && (
            <List.Item>
              <TextLink href="/tables">Open a table</TextLink> to see the settings for each engine.
            </List.Item>
          )}
        </List>
      </Connect>
    </PanelGrid>
  );
}
