import { Eye, Folder, Warehouse } from "lucide-react";

import { capitalize, Panel, TextLink, useAllowed, UserText } from "../../shared";
import { entryHref, need, type Place, qualifiedName, scopeHref, titleOf } from "../data/names";
import classes from "../tables.module.css";
import { Matches } from "./Matches";
import type { LongList } from "./useLongList";

const ICONS = { warehouse: Warehouse, namespace: Folder, view: Eye };

/** A listing also has the names that the user may not open. */
function Name({ place }: { place: Place }) {
  const { name } = place;
  const action = name === undefined ? "s3tables:ListNamespaces" : "s3tables:GetTableMetadataLocation";
  const may = useAllowed({ open: place.namespace.length > 0 ? [need(action, place)] : [] });
  const text = <UserText text={titleOf(place)} />;
  if (!may.open) return text;
  return (
    <TextLink href={name === undefined ? scopeHref(place) : entryHref("view", { ...place, name })}>{text}</TextLink>
  );
}

interface NamesPanelProps {
  noun: keyof typeof ICONS;
  list: LongList<Place>;
  search: string;
}

/** Links to warehouses, namespaces or views. */
export function NamesPanel({ noun, list, search }: NamesPanelProps) {
  const Icon = ICONS[noun];
  const right = noun === "view" ? "s3tables:ListTables" : "s3tables:ListNamespaces";
  return (
    <Panel title={`${capitalize(noun)}s`}>
      <Matches noun={noun} list={list} search={search} textOf={titleOf} size={24} right={right}>
        {(places) => (
          <ul className={classes.names}>
            {places.map((place) => (
              <li key={qualifiedName(place)}>
                <Icon size={16} aria-hidden />
                <Name place={place} />
              </li>
            ))}
          </ul>
        )}
      </Matches>
    </Panel>
  );
}
