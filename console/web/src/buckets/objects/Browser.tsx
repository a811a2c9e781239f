import { ActionIcon, Button, Checkbox, Group, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { Download, FolderPlus, RefreshCw, Search } from "lucide-react";
import { type ReactNode, useEffect, useRef, useState } from "react";

import {
  EmptyState,
  IfAllowed,
  Loading,
  navigate,
  Panel,
  plural,
  QueryState,
  useAllowed,
  useQueryParams,
  useReadOnlyReason,
  WriteButton,
} from "../../shared";
import { type Entry, entryId, type Listing, listPage } from "../api/listing";
import { useRefresh } from "../api/queries";
import { BucketHeader } from "../BucketHeader";
import classes from "../buckets.module.css";
import { bucketHref, type Place, placeOf } from "../links";
import { PageButtons, Pager } from "../Pager";
import { DropTarget, UploadButtons } from "../uploads/UploadControls";
import { useArchiveDownload } from "./ArchiveDownload";
import { DeleteDialog } from "./DeleteDialog";
import { FolderPath } from "./FolderPath";
import { NewFolder } from "./NewFolder";
import { ObjectTable } from "./ObjectTable";
import { pagerHandlers } from "./paging";
import { RelocateDialog, type Verb } from "./RelocateDialog";
import { useEntryRights, writeNeed } from "./rights";
import { SelectionActions } from "./SelectionActions";
import { Unlisted } from "./Unlisted";

const PAGE_ROWS = 100;

interface At {
  bucket: string;
  place: Required<Place>;
}

function useDropHint({ bucket, place }: At): string {
  const { uploads } = useAllowed({ uploads: writeNeed(bucket, place.prefix) });
  return useReadOnlyReason() || !uploads ? "" : "Drop files or folders here to upload them.";
}

/** Only the page on the screen is kept, so a bucket of any size takes the same memory. */
function useListing({ bucket, place }: At) {
  const { prefix, search, versions, page, pageVersion } = place;
  const options = { prefix: prefix + search, folders: true, versions, limit: PAGE_ROWS, from: { page, pageVersion } };
  return useQuery({
    queryKey: ["s3", bucket, "list", options],
    queryFn: ({ signal }) => listPage(bucket, options, signal),
    placeholderData: keepPreviousData,
    gcTime: 0,
  });
}

function SearchBox({ bucket, place: { prefix, search, versions } }: At) {
  const [typed, setTyped] = useState<string>();
  const [settled] = useDebouncedValue(typed, 250);
  useEffect(() => {
    if (settled === undefined || settled !== typed) return;
    navigate(bucketHref(bucket, { prefix, search: settled, versions }), { replace: true });
    setTyped(undefined);
  }, [settled, typed, bucket, prefix, versions]);
  return (
    <TextInput
      type="search"
      aria-label="Search by prefix"
      placeholder="Search by prefix"
      leftSection={<Search size={16} />}
      className={classes.search}
      value={typed ?? search}
      onChange={(event) => setTyped(event.currentTarget.value)}
    />
  );
}

function Toolbar({ bucket, place, children }: At & { children: ReactNode }) {
  const refresh = useRefresh(bucket);
  const { prefix, search, versions } = place;
  return (
    <Group gap="sm">
      <SearchBox bucket={bucket} place={place} />
      <IfAllowed to={{ action: "s3:ListBucketVersions", bucket, key: prefix }}>
        <Checkbox
          label="Show versions"
          checked={versions}
          onChange={() => navigate(bucketHref(bucket, { prefix, search, versions: !versions }))}
        />
      </IfAllowed>
      <Group gap="xs" ml="auto">
        {children}
        <ActionIcon variant="default" size="lg" aria-label="Refresh" title="Refresh" onClick={() => void refresh()}>
          <RefreshCw size={16} />
        </ActionIcon>
      </Group>
    </Group>
  );
}

function Nothing({ place, listing, dropHint }: { place: Place; listing: Listing; dropHint: string }) {
  if (place.page || listing.next) return <EmptyState title="Nothing on this page" />;
  if (place.search) {
    return <EmptyState title="No name begins with this text">The search is case-sensitive.</EmptyState>;
  }
  return <EmptyState title={place.prefix ? "This folder is empty" : "This bucket is empty"}>{dropHint}</EmptyState>;
}

/** The empty object that only marks the folder is not part of its contents. */
function rowsOf({ entries }: Listing, { prefix, versions }: Place): Entry[] {
  return entries.filter(({ key, size }) => versions || key !== prefix || size !== 0);
}

/** The selection belongs to one page, so that nothing out of sight is deleted. */
function useSelection(page: string) {
  const [state, setState] = useState({ page, ids: new Set<string>() });
  if (state.page !== page) setState({ page, ids: new Set() });
  return [state.ids, (ids: Set<string>) => setState({ page, ids })] as const;
}

/** The dialogs keep their entries, because the browser's Back button can change the listing under them. */
function useEntryDialogs({ bucket, place: { prefix, versions } }: At) {
  const [deleting, setDeleting] = useState<{ targets: Entry[]; versions: boolean }>();
  const [relocating, setRelocating] = useState<{ verb: Verb; entries: Entry[] }>();
  const archive = useArchiveDownload();
  return {
    download: (entries: Entry[]) =>
      archive.start({ bucket, prefix, names: entries.map(({ key }) => key.slice(prefix.length)) }),
    relocate: (verb: Verb, entries: Entry[]) => setRelocating({ verb, entries }),
    askToDelete: (targets: Entry[]) => setDeleting({ targets, versions }),
    dialogs: (
      <>
        {archive.status}
        {deleting && <DeleteDialog bucket={bucket} {...deleting} onClose={() => setDeleting(undefined)} />}
        {relocating && (
          <RelocateDialog {...{ bucket, prefix }} {...relocating} onClose={() => setRelocating(undefined)} />
        )}
      </>
    ),
  };
}

function usePaging({ bucket, place }: At, listing: ReturnType<typeof useListing>) {
  const top = useRef<HTMLDivElement>(null);
  const listingId = bucketHref(bucket, { ...place, page: "", pageVersion: "" });
  const handlers = pagerHandlers(listingId, place, listing.data?.next, (cursor) => {
    if (listing.isPlaceholderData) return;
    navigate(bucketHref(bucket, { ...place, ...cursor }));
    // The buttons below the table continue at the top of the new page.
    if (!top.current?.contains(document.activeElement)) top.current?.focus();
  });
  return { top, handlers };
}

function Folder({ bucket, place }: At) {
  const listing = useListing({ bucket, place });
  const [selected, setSelected] = useSelection(bucketHref(bucket, place));
  const { download, relocate, askToDelete, dialogs } = useEntryDialogs({ bucket, place });
  const { top, handlers } = usePaging({ bucket, place }, listing);
  const dropHint = useDropHint({ bucket, place });
  const isStale = listing.isPlaceholderData;
  const rows = listing.data ? rowsOf(listing.data, place) : [];
  const rights = useEntryRights(bucket, place.prefix, place.versions, rows);
  const chosen = isStale ? [] : rows.filter((entry) => selected.has(entryId(entry)));
  const isWhole = !isStale && !place.versions && !place.search && rows.length > 0 && rows.every(rights.mayRead);
  const shared = { bucket, place, rights };
  return (
    <>
      <div ref={top} tabIndex={-1} style={{ outline: "none" }}>
        <Toolbar bucket={bucket} place={place}>
          {chosen.length > 0 && (
            <SelectionActions
              {...shared}
              entries={chosen}
              onDownload={() => download(chosen)}
              onRelocate={(verb) => relocate(verb, chosen)}
              onDelete={() => askToDelete(chosen)}
            />
          )}
          {chosen.length === 0 && isWhole && <DownloadAll onClick={() => download([])} />}
          <PageButtons {...handlers} />
        </Toolbar>
      </div>
      {dialogs}
      <QueryState query={listing} right={place.versions ? "s3:ListBucketVersions" : "s3:ListBucket"}>
        {(data) => (
          <>
            {isStale && <Loading />}
            {!isStale && rows.length === 0 && <Nothing place={place} listing={data} dropHint={dropHint} />}
            {!isStale && rows.length > 0 && (
              <ObjectTable
                {...shared}
                {...{ rows, selected }}
                onSelect={setSelected}
                onDownload={download}
                onDelete={askToDelete}
              />
            )}
            {(rows.length > 0 || place.page || data.next) && (
              <Pager
                summary={`${plural(rows.length, "item")}${place.page || data.next ? " on this page" : ""}. ${dropHint}`}
                {...handlers}
              />
            )}
          </>
        )}
      </QueryState>
    </>
  );
}

function DownloadAll({ onClick }: { onClick: () => void }) {
  return (
    <Button variant="default" leftSection={<Download size={16} />} onClick={onClick}>
      Download all
    </Button>
  );
}

export function Browser({ bucket }: { bucket: string }) {
  const place = placeOf(useQueryParams());
  const [isNaming, setIsNaming] = useState(false);
  const listing = (key: string) => ({ action: "s3:ListBucket", bucket, key });
  const may = useAllowed({
    list: listing(place.prefix),
    listVersions: { ...listing(place.prefix), action: "s3:ListBucketVersions" },
    upload: writeNeed(bucket, place.prefix),
    // A right may cover only the names with a certain start.
    search: listing(place.prefix + place.search),
  });
  const lists = may.list || may.search || (place.versions && may.listVersions);
  const isUnlisted = may.list === false && may.search === false && !lists;
  const actions = may.upload && (
    <>
      <WriteButton variant="default" leftSection={<FolderPlus size={16} />} onClick={() => setIsNaming(true)}>
        New folder
      </WriteButton>
      <UploadButtons bucket={bucket} prefix={place.prefix} />
    </>
  );
  return (
    <>
      <BucketHeader bucket={bucket} tab="Objects" actions={actions} />
      <Panel>
        <FolderPath bucket={bucket} place={place} />
        {lists && <Folder key={place.prefix} bucket={bucket} place={place} />}
        {!lists && (isUnlisted ? <Unlisted bucket={bucket} prefix={place.prefix} /> : <Loading />)}
      </Panel>
      {may.upload && <DropTarget bucket={bucket} prefix={place.prefix} />}
      {isNaming && <NewFolder bucket={bucket} prefix={place.prefix} onClose={() => setIsNaming(false)} />}
    </>
  );
}
