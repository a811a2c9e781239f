import { Group, Text } from "@mantine/core";

import { TextLink, UserText } from "../shared";
import { type Collection, pageOf } from "./api";
import { useOffered } from "./buttons";

const linksShown = 4;

const readRights: Record<Collection, string> = {
  users: "firn:GetUser",
  groups: "firn:GetGroup",
  roles: "firn:GetRole",
  policies: "firn:GetPolicy",
  keys: "firn:GetKey",
};

/** Plain text for those who may not open the record. */
export function RecordLink({ collection, name }: { collection: Collection; name: string }) {
  if (useOffered(readRights[collection]) === false) return <UserText text={name} />;
  return (
    <TextLink href={pageOf(collection, name)}>
      <UserText text={name} />
    </TextLink>
  );
}

export function RecordLinks({ collection, names }: { collection: Collection; names: string[] }) {
  if (names.length === 0)
    return (
      <Text span inherit c="dimmed">
        None
      </Text>
    );
  return (
    <Group gap="2px 12px">
      {names.slice(0, linksShown).map((name) => (
        <RecordLink key={name} collection={collection} name={name} />
      ))}
      {names.length > linksShown && `and ${names.length - linksShown} more`}
    </Group>
  );
}
