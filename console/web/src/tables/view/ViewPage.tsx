import { Button, Stack, Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";

import {
  CodeBlock,
  type Column,
  DataTable,
  Facts,
  PageHeader,
  Panel,
  QueryState,
  StatusBadge,
  Time,
  UserText,
  visibleText,
} from "../../shared";
import { loadView } from "../data/catalog";
import { crumbsOf, joinLevels, qualifiedName, type TableName } from "../data/names";
import type { LoadedView, ViewVersion } from "../data/types";
import { ViewActions } from "../manage/EntryActions";
import { Paged } from "../Paged";
import { copyable, PropertiesPanel } from "../table/PropertiesTab";
import { ColumnTable } from "../table/SchemaTab";

function queriesOf(version: ViewVersion) {
  return version.representations.filter(({ type }) => type.toLowerCase() === "sql");
}

function Definition({ version, isCurrent }: { version: ViewVersion; isCurrent: boolean }) {
  const queries = queriesOf(version);
  const { "default-catalog": catalog, "default-namespace": namespace } = version;
  return (
    <Panel title="SQL" description={`Version ${version["version-id"]}, ${isCurrent ? "current" : "not current"}.`}>
      {queries.map(({ dialect, sql }) => (
        <Stack key={dialect} gap={4}>
          <Text component="h3" size="sm" fw={600}>
            <UserText text={dialect} />
          </Text>
          <CodeBlock label={`SQL for ${visibleText(dialect)}`} code={sql} wrap />
        </Stack>
      ))}
      {queries.length === 0 && <Text>This version has no SQL.</Text>}
      <Facts
        items={[
          !!catalog && ["Default catalog", <UserText text={catalog} />],
          namespace.length > 0 && ["Default namespace", <UserText text={joinLevels(namespace)} />],
        ]}
      />
    </Panel>
  );
}

interface VersionsProps {
  metadata: LoadedView["metadata"];
  shown: number;
  onShow: (id: number) => void;
}

function Versions({ metadata, shown, onShow }: VersionsProps) {
  const number = ({ "version-id": id }: ViewVersion) => (
    <>
      {id} {id === metadata["current-version-id"] && <StatusBadge tone="info">Current</StatusBadge>}
    </>
  );
  const engine = ({ summary }: ViewVersion) => [summary?.["engine-name"], summary?.["engine-version"]].join(" ").trim();
  const dialects = (version: ViewVersion) => queriesOf(version).map(({ dialect }) => dialect);
  const show = ({ "version-id": id }: ViewVersion) => (
    <Button
      variant={id === shown ? "light" : "subtle"}
      size="compact-xs"
      aria-label={`Show version ${id}`}
      aria-pressed={id === shown}
      onClick={() => onShow(id)}
    >
      Show
    </Button>
  );
  const columns: Column<ViewVersion>[] = [
    { header: "Version", cell: number },
    { header: "Created", cell: (version) => <Time ms={version["timestamp-ms"]} /> },
    { header: "Dialects", cell: (version) => <UserText text={dialects(version).join(", ")} />, wide: true },
    { header: "Engine", cell: (version) => <UserText text={engine(version)} />, wide: true },
    { header: "Actions", hiddenHeader: true, align: "right", cell: show },
  ];
  return (
    <Panel title="Versions">
      <Paged label="versions" rows={[...metadata.versions].sort((a, b) => b["version-id"] - a["version-id"])}>
        {(rows) => <DataTable label="Versions" rows={rows} rowKey={(row) => row["version-id"]} columns={columns} />}
      </Paged>
    </Panel>
  );
}

function View({ view, loaded }: { view: TableName; loaded: LoadedView }) {
  const { metadata } = loaded;
  const [chosen, setChosen] = useState<number>();
  const find = (id: number | undefined) => metadata.versions.find((version) => version["version-id"] === id);
  const current = find(metadata["current-version-id"]);
  const version = find(chosen) ?? current;
  return (
    <>
      {version && (
        <>
          <Definition version={version} isCurrent={version === current} />
          <Panel title="Columns">
            <ColumnTable schema={metadata.schemas.find((schema) => schema["schema-id"] === version["schema-id"])} />
          </Panel>
          <Versions metadata={metadata} shown={version["version-id"]} onShow={setChosen} />
        </>
      )}
      <Panel title="Details">
        <Facts
          items={[
            copyable("Full name", qualifiedName(view)),
            copyable("UUID", metadata["view-uuid"]),
            copyable("Metadata file", loaded["metadata-location"]),
          ]}
        />
      </Panel>
      <PropertiesPanel kind="view" values={metadata.properties} />
    </>
  );
}

export function ViewPage({ view }: { view: TableName }) {
  const loaded = useQuery({
    queryKey: ["table-view", qualifiedName(view)],
    queryFn: ({ signal }) => loadView(view, signal),
  });
  return (
    <>
      <PageHeader
        title={view.name}
        crumbs={crumbsOf(view)}
        description="View"
        actions={loaded.isSuccess && <ViewActions view={view} uuid={loaded.data.metadata["view-uuid"]} />}
        manual="console.md#tables"
      />
      <QueryState query={loaded} right="s3tables:GetTableMetadataLocation">
        {(data) => <View view={view} loaded={data} />}
      </QueryState>
    </>
  );
}
