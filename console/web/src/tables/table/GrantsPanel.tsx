// The grants that cover a warehouse, a namespace or a table.
import { Button, NativeSelect, Text, TextInput } from "@mantine/core";
import { useQueryClient } from "@tanstack/react-query";
import { useState } from "react";

import {
  admin,
  type Column,
  ConfirmDialog,
  DataTable,
  FormDialog,
  IfAllowed,
  type Need,
  notify,
  Panel,
  QueryState,
  useAdmin,
  useAllowed,
  UserText,
  visibleText,
} from "../../shared";
import { levelOf, need, type Place, placesAbove, qualifiedName, splitLevels, titleOf } from "../data/names";
import { Paged } from "../Paged";

export const REVIEW_RIGHT = "firn:ReviewAccess";

export interface Holder {
  kind: string;
  name: string;
}

interface Grant extends Holder {
  level: string;
  target: string;
}

export const holderColumn: Column<Holder & { account?: string }> = {
  header: "Who",
  cell: ({ kind, name, account }) => (
    <>
      <UserText text={name} />{" "}
      <Text span c="dimmed" size="sm">
        <UserText text={account && account !== "default" ? `${kind} in ${account}` : kind} />
      </Text>
    </>
  ),
};

/** The place as `firn grant` takes it. */
function grantTarget(place: Place): string {
  return qualifiedName(place).replaceAll("*", "\\*") + (levelOf(place) === "namespace" ? "*" : "");
}

/** A grant for plain objects needs the right on the server. */
function rightToRevoke(target: string): Need {
  const action = "firn:RevokeAccess";
  if (target.startsWith("s3://")) return { action };
  const [warehouse = "", path = ""] = target.split("/");
  const isNested = path.endsWith(".*");
  const namespace = splitLevels(isNested ? path.slice(0, -2) : path);
  const name = !isNested && namespace.length > 1 ? namespace.pop() : undefined;
  return need(action, { warehouse, namespace, name }, "all");
}

function coverage(place: Place): string {
  return place.name === undefined ? `All tables of the ${levelOf(place)} ${visibleText(titleOf(place))}` : "This table";
}

/** The place and those above it, as far as the user may share them. */
function useShareable(place: Place): Place[] {
  const places = [place, ...placesAbove(place).reverse()];
  const may = useAllowed(Object.fromEntries(places.map((each, i) => [i, need("firn:GrantAccess", each, "all")])));
  return places.filter((_, i) => may[i]);
}

function ShareDialog({ places, onClose }: { places: Place[]; onClose: () => void }) {
  const targets = places.map((place) => ({ value: grantTarget(place), label: coverage(place) }));
  const [grant, setGrant] = useState<Grant>({
    kind: "group",
    name: "",
    level: "read",
    target: targets[0]?.value ?? "",
  });
  const field = (name: keyof Grant) => ({
    value: grant[name],
    onChange: (event: { currentTarget: { value: string } }) =>
      setGrant({ ...grant, [name]: event.currentTarget.value }),
  });
  const client = useQueryClient();
  const share = async () => {
    const { kind, name, level, target } = grant;
    const body = { [kind]: name.trim(), level, target };
    const { scope, warnings } = await admin.post<{ scope: string; warnings: string[] }>("grants", undefined, body);
    notify([`Granted ${level} access to ${scope}.`, ...warnings].join(" "));
    await client.invalidateQueries({ queryKey: ["admin"] });
  };
  return (
    <FormDialog opened onClose={onClose} title="Share" submitLabel="Grant" onSubmit={share} right="firn:GrantAccess">
      <NativeSelect label="With a" data={["group", "user", "role"]} {...field("kind")} />
      <TextInput label="Name" required data-autofocus {...field("name")} />
      <NativeSelect label="Level" data={["read", "write", "admin"]} {...field("level")} />
      <NativeSelect label="Covers" data={targets} {...field("target")} />
    </FormDialog>
  );
}

function RevokeDialog({ grant: { kind, name, level, target }, onClose }: { grant: Grant; onClose: () => void }) {
  const client = useQueryClient();
  const revoke = async () => {
    await admin.post("grants/revoke", undefined, { [kind]: name, target });
    await client.invalidateQueries({ queryKey: ["admin"] });
  };
  return (
    <ConfirmDialog
      opened
      onClose={onClose}
      title="Revoke the grant?"
      confirmLabel="Revoke"
      onConfirm={revoke}
      right="firn:RevokeAccess"
    >
      <UserText text={`The ${kind} ${name} loses its ${level} grant for ${target}. Its other rights still apply.`} />
    </ConfirmDialog>
  );
}

function grantColumns(onRevoke: (grant: Grant) => void): Column<Grant>[] {
  const revoke = (grant: Grant) => (
    <IfAllowed to={rightToRevoke(grant.target)}>
      <Button
        variant="default"
        size="xs"
        aria-label={visibleText(`Revoke ${grant.target} from ${grant.name}`)}
        onClick={() => onRevoke(grant)}
      >
        Revoke
      </Button>
    </IfAllowed>
  );
  return [
    holderColumn,
    { header: "Level", cell: ({ level }) => level },
    { header: "Target", cell: ({ target }) => <UserText text={target} /> },
    { header: "Action", cell: revoke },
  ];
}

function Grants({ place }: { place: Place }) {
  const shareable = useShareable(place);
  const [dialog, setDialog] = useState<Grant | "share">();
  const query = useAdmin<{ grants: Grant[] }>("grants", { target: grantTarget(place) });
  const close = () => setDialog(undefined);
  const columns = grantColumns(setDialog);
  const share = shareable.length > 0 && <Button onClick={() => setDialog("share")}>Share</Button>;
  const empty = `No grant covers this ${levelOf(place)}.`;
  return (
    <Panel title="Grants" actions={share}>
      <QueryState query={query} right={REVIEW_RIGHT}>
        {({ grants }) => (
          <Paged label="grants" rows={grants}>
            {(rows) => (
              <DataTable label="Grants" rows={rows} rowKey={(_, index) => index} columns={columns} empty={empty} />
            )}
          </Paged>
        )}
      </QueryState>
      {dialog === "share" ? (
        <ShareDialog places={shareable} onClose={close} />
      ) : (
        dialog && <RevokeDialog grant={dialog} onClose={close} />
      )}
    </Panel>
  );
}

export function GrantsPanel({ place }: { place: Place }) {
  if (![...place.namespace, place.name].some((part) => part?.includes("/"))) return <Grants place={place} />;
  return (
    <Panel title="Grants">
      <Text>
        A grant cannot name this {levelOf(place)}, because its full name has a slash. The grants of the warehouse and of
        the namespaces above cover it.
      </Text>
    </Panel>
  );
}
