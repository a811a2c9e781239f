import { Box, Group, Text } from "@mantine/core";

import {
  type Column,
  DataTable,
  formatBytes,
  formatCount,
  formatPercent,
  Panel,
  ProgressBar,
  StatusBadge,
  Time,
  UserText,
} from "../shared";
import type { ClusterNode, Drive, Status } from "./status";
import { fillTone } from "./Summary";

const tableHeightMax = 460;

function Located({ place, why }: { place: string; why?: string }) {
  return (
    <>
      {place ? <UserText text={place} mono /> : "–"}
      {why && (
        <Text size="xs" c="dimmed">
          <UserText text={why} />
        </Text>
      )}
    </>
  );
}

const nodeColumns: Column<ClusterNode>[] = [
  { header: "Node", cell: (node) => (node.state === "here" ? `${node.node} (this node)` : node.node) },
  {
    header: "State",
    cell: ({ state, stale }) => {
      if (stale) return <StatusBadge tone="bad">Stale</StatusBadge>;
      return (
        <StatusBadge tone={state === "lost" ? "bad" : "good"}>{state === "lost" ? "Unreachable" : "Up"}</StatusBadge>
      );
    },
  },
  { header: "Drives online", cell: (node) => `${node.drives_in} of ${node.drives}` },
  { header: "Metadata", cell: (node) => (node.leads ? "leader" : node.votes ? "voter" : "non-voter") },
  { header: "Zone", wide: true, cell: (node) => <UserText text={node.zone || "–"} /> },
  { header: "Address", wide: true, cell: (node) => <Located place={node.address} why={node.why} /> },
];

export function Nodes({ nodes }: { nodes: ClusterNode[] }) {
  const up = nodes.filter((node) => node.state !== "lost");
  const downFirst = [...nodes.filter((node) => node.state === "lost"), ...up];
  return (
    <Panel title="Nodes" description={`${up.length} of ${nodes.length} up`}>
      <DataTable
        label="Nodes"
        rows={downFirst}
        rowKey={(node) => node.node}
        columns={nodeColumns}
        maxHeight={tableHeightMax}
      />
    </Panel>
  );
}

type DriveRow = Omit<Drive, "state"> & { state: Drive["state"] | "unreachable" };

/** Without a metadata leader, nobody marks the drives of an unreachable node out. */
function driveRows({ drives, nodes = [] }: Status): DriveRow[] {
  const lost = new Set(nodes.filter((node) => node.state === "lost").map((node) => node.node));
  return drives.map((drive) =>
    drive.state === "in" && lost.has(drive.node ?? 0) ? { ...drive, state: "unreachable" } : drive,
  );
}

const stateLabels = { in: "Online", out: "Offline", absent: "Absent", unreachable: "Unreachable" };

function DriveState({ drive }: { drive: DriveRow }) {
  return (
    <>
      <Group gap={4} wrap="nowrap">
        <StatusBadge tone={drive.state === "in" ? "good" : "bad"}>{stateLabels[drive.state]}</StatusBadge>
        {drive.leaving && <StatusBadge tone="info">Draining</StatusBadge>}
        {drive.for_metadata && <StatusBadge tone="neutral">Metadata</StatusBadge>}
      </Group>
      <Outage drive={drive} />
    </>
  );
}

/** Below the state, so that a narrow screen shows it too. */
function Outage({ drive: { state, why, out_since: since, path } }: { drive: DriveRow }) {
  if (state === "in") return null;
  return (
    <Text component="div" size="xs" c="dimmed" maw={280} miw={120}>
      {since && (
        <div>
          since <Time ms={Date.parse(since)} />
        </div>
      )}
      {why && <UserText text={why} />}
      <Box hiddenFrom="sm">
        <UserText text={path} mono />
      </Box>
    </Text>
  );
}

function DriveFill({ drive: row }: { drive: DriveRow }) {
  const { drive, allocated_bytes: used = 0, capacity_bytes: capacity } = row;
  if (!capacity || row.for_metadata) return "–";
  return (
    <Group gap="xs" wrap="nowrap">
      <div style={{ flex: 1 }}>
        <ProgressBar
          bare
          label={`Space used on drive ${drive}`}
          value={used}
          max={capacity}
          tone={fillTone(used / capacity)}
        />
      </div>
      <Text w={38} ta="right">
        {formatPercent(used / capacity)}
      </Text>
    </Group>
  );
}

const size = (bytes?: number) => (bytes === undefined ? "–" : formatBytes(bytes));
const count = (value?: number) => (value === undefined ? "–" : formatCount(value));

function driveColumns(inCluster: boolean): Column<DriveRow>[] {
  const nodeColumn: Column<DriveRow> = { header: "Node", cell: (drive) => drive.node };
  return [
    { header: "Drive", cell: (drive) => drive.drive },
    ...(inCluster ? [nodeColumn] : []),
    { header: "State", cell: (drive) => <DriveState drive={drive} /> },
    { header: "Fill", width: 160, cell: (drive) => <DriveFill drive={drive} /> },
    { header: "Used", align: "right", wide: inCluster, cell: (drive) => size(drive.allocated_bytes) },
    { header: "Capacity", align: "right", wide: true, cell: (drive) => size(drive.capacity_bytes) },
    { header: "Missing shards", align: "right", wide: true, cell: (drive) => count(drive.missing_shards) },
    { header: "Damaged", align: "right", wide: true, cell: (drive) => count(drive.damaged_records) },
    { header: "Directory", wide: true, cell: (drive) => <Located place={drive.path} /> },
  ];
}

export function Drives({ status }: { status: Status }) {
  const drives = driveRows(status);
  const inCluster = !!status.nodes;
  const working = drives.filter((drive) => drive.state === "in");
  const outFirst = [...drives.filter((drive) => drive.state !== "in"), ...working];
  const fileSystems = drives.flatMap((drive) => drive.file_system ?? []);
  const notes = [
    `${working.length} of ${drives.length} online`,
    ...(new Set(fileSystems).size < fileSystems.length ? ["Drives on one file system share its free space"] : []),
    ...(inCluster ? ["Only a drive's own node knows its damaged records"] : []),
  ];
  return (
    <Panel title="Drives" description={notes.length > 1 ? `${notes.join(". ")}.` : notes[0]}>
      <DataTable
        label="Drives"
        rows={outFirst}
        rowKey={(drive) => drive.drive}
        columns={driveColumns(inCluster)}
        maxHeight={tableHeightMax}
      />
    </Panel>
  );
}
