import type { ReactNode } from "react";
import { Redirect, useLocation } from "wouter";

import { EmptyState, isUsable, PageHeader, PageTabs, useQueryParams, useSession, WriteScope } from "../shared";
import { isAddressable, type Kind } from "./api";
import { EntityList } from "./EntityList";
import { EntityPage } from "./EntityPage";
import { Explain } from "./Explain";
import { KeyList } from "./KeyTable";
import { MyKeys } from "./MyKeys";
import { PolicyList } from "./PolicyList";
import { PolicyPage } from "./PolicyPage";

interface Section {
  label: string;
  content: ReactNode;
  /** The page of the record that the query names. */
  record?: (name: string) => ReactNode;
}

function entities(kind: Kind, label: string): Section {
  return {
    label,
    content: <EntityList key={kind} kind={kind} />,
    record: (name) => <EntityPage key={`${kind}/${name}`} kind={kind} name={name} />,
  };
}

const sections = new Map<string, Section>([
  ["users", entities("user", "Users")],
  ["groups", entities("group", "Groups")],
  ["roles", entities("role", "Roles")],
  ["keys", { label: "Access keys", content: <KeyList /> }],
  ["policies", { label: "Policies", content: <PolicyList />, record: (name) => <PolicyPage key={name} name={name} /> }],
  ["explain", { label: "Explain", content: <Explain /> }],
  ["my-keys", { label: "My keys", content: <MyKeys /> }],
]);

/** Administrators start at the users, and everyone else at their own keys. */
function Start() {
  const session = useSession();
  const first = [...sections.keys()].find((path) => isUsable(session, path)) ?? "my-keys";
  return <Redirect replace to={`/identity/${first}`} />;
}

function Unaddressable({ name }: { name: string }) {
  return (
    <>
      <PageHeader title={name} crumbs={[{ label: "Identity", href: "/identity" }]} />
      <EmptyState title="A browser cannot send this name">
        Manage this record with <code>firn</code>.
      </EmptyState>
    </>
  );
}

function Page() {
  const current = useLocation()[0].split("/")[2] ?? "";
  const name = useQueryParams().get("name");
  const session = useSession();
  const section = sections.get(current);
  if (name && section?.record) return isAddressable(name) ? section.record(name) : <Unaddressable name={name} />;
  const offered = [...sections].filter(([path]) => path === current || isUsable(session, path));
  const tabs = offered.map(([path, { label }]) => ({
    label,
    href: `/identity/${path}`,
    active: path === current,
  }));
  return (
    <>
      <PageHeader title="Identity" manual={current === "my-keys" ? "console.md#my-keys" : "identity.md"} />
      {tabs.length > 1 && <PageTabs label="Identity" tabs={tabs} />}
      {section?.content ?? (current === "" ? <Start /> : <EmptyState title="There is no such page." />)}
    </>
  );
}

export default function IdentityApp() {
  return (
    <WriteScope changes="identities">
      <Page />
    </WriteScope>
  );
}
