// The page of a warehouse, of another catalog, or of a namespace in either.
import { useState } from "react";

import {
  ApiError,
  capitalize,
  ErrorNotice,
  isDenied,
  isNotFound,
  type ManualPage,
  PageHeader,
  PageTabs,
  SearchInput,
  useAdmin,
  useAllowed,
  useQueryParams,
} from "../../shared";
import { listEntries, listNamespaces } from "../data/catalog";
import { crumbsOf, levelOf, need, type Place, qualifiedName, scopeHref, titleOf } from "../data/names";
import type { Policy } from "../data/types";
import { NamespaceActions } from "../manage/NamespaceActions";
import { GrantsPanel, REVIEW_RIGHT } from "../table/GrantsPanel";
import { PolicyPanel } from "../table/PolicyPanel";
import { DroppedTables, JustDropped } from "./DroppedTables";
import { FirstTable } from "./FirstTable";
import { NamesPanel } from "./NamesPanel";
import { TablesPanel } from "./TablesPanel";
import { isEmpty, type LongList, useLongList } from "./useLongList";
import { useTableList } from "./useTableList";

function Contents({ scope, namespaces }: { scope: Place; namespaces: LongList<Place> }) {
  const isNamespace = scope.namespace.length > 0;
  const tables = useTableList(scope);
  const views = useLongList<Place, string>(
    ["views", scope],
    (token = "", signal) => listEntries("view", scope, token, signal),
    isNamespace,
  );
  const dropped = useQueryParams().get("dropped");
  const [search, setSearch] = useState("");
  const hasRows = (list: LongList<Place>) =>
    list.error ? !isDenied(list.error) && !isNotFound(list.error) : !!list.data?.length;
  // The namespaces on the way to a user's own are visible, but their tables are not.
  const isOnTheWay = isDenied(tables.error) && !namespaces.error;
  return (
    <>
      {dropped && <JustDropped scope={scope} name={dropped} />}
      <SearchInput name={`Search the ${levelOf(scope)}`} value={search} onChange={setSearch} maw={420} />
      {(hasRows(namespaces) || isOnTheWay) && <NamesPanel noun="namespace" list={namespaces} search={search} />}
      {!isOnTheWay && <TablesPanel list={tables} search={search} />}
      {hasRows(views) && <NamesPanel noun="view" list={views} search={search} />}
      <DroppedTables scope={scope} />
      {!isNamespace && isEmpty(tables) && !namespaces.error && <FirstTable warehouse={scope.warehouse} />}
    </>
  );
}

function ScopePolicy({ scope }: { scope: Place }) {
  const query = useAdmin<{ policy: Policy }>("tables/policy", { target: qualifiedName(scope) });
  return <PolicyPanel place={scope} query={query} />;
}

const MANUAL = new Map<string, ManualPage>([
  ["policy", "tables/maintenance.md#policy"],
  ["access", "teams.md"],
]);

export function ScopePage({ scope, tab }: { scope: Place; tab: string }) {
  const namespaces = useLongList<Place, string>(["namespaces", scope], (token = "", signal) =>
    listNamespaces(scope, token, signal),
  );
  const may = useAllowed({ policy: need("firn:GetTablePolicy", scope), access: need(REVIEW_RIGHT, scope) });
  const isBuiltIn = !!namespaces.data && !namespaces.error;
  const isMissing = namespaces.error instanceof ApiError && namespaces.error.code === "NoSuchNamespaceException";
  const current = MANUAL.has(tab) ? tab : "";
  const tabs = ["", ...(may.policy ? ["policy"] : []), ...(may.access && isBuiltIn ? ["access"] : [])].map((id) => ({
    label: capitalize(id || "contents"),
    href: scopeHref(scope, { tab: id || undefined }),
    active: id === current,
  }));
  const header = (
    <PageHeader
      title={titleOf(scope)}
      crumbs={crumbsOf(scope)}
      description={capitalize(levelOf(scope))}
      actions={isBuiltIn && <NamespaceActions scope={scope} />}
      manual={MANUAL.get(current) ?? "console.md#tables"}
    />
  );
  return (
    <>
      {header}
      {isMissing ? (
        <ErrorNotice error={namespaces.error} />
      ) : (
        <>
          {tabs.length > 1 && <PageTabs label={`Parts of the ${levelOf(scope)}`} tabs={tabs} />}
          {current === "" && <Contents scope={scope} namespaces={namespaces} />}
          {current === "policy" && <ScopePolicy scope={scope} />}
          {current === "access" && <GrantsPanel place={scope} />}
        </>
      )}
    </>
  );
}
