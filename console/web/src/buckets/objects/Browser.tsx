import { ActionIcon, Checkbox, Group, TextInput } from "@mantine/core";
import { useDebouncedValue } from "@mantine/hooks";
import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { FolderPlus, RefreshCw, Search, Trash2 } from "lucide-react";
import { type ReactNode, useEffect, useRef, useState } from "react";

import {
  EmptyState,
  Loading,
  navigate,
  Panel,
  plural,
  QueryState,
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
import { DeleteDialog } from "./DeleteDialog";
import { FolderPath } from "./FolderPath";
import { NewFolder } from "./NewFolder";
import { ObjectTable } from "./ObjectTable";
import { pagerHandlers } from "./paging";

const PAGE_ROWS = 100;

function useDropHint(): string {
  return useReadOnlyReason() ? "" : "Drop files or folders here to upload them.";
}

interface At {
  bucket: string;
  place: Required<Place>;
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
      <Checkbox
        label="Show versions"
        checked={versions}
        onChange={() => navigate(bucketHref(bucket, { prefix, search, versions: !versions }))}
      />
      <Group gap="xs" ml="auto">
        {children}
        <ActionIcon variant="default" size="lg" aria-label="Refresh" title="Refresh" onClick={() => void refresh()}>
          <RefreshCw size={16} />
        </ActionIcon>
      </Group>
    </Group>
  );
}

function Nothing({ place, listing }: { place: Place; listing: Listing }) {
  const dropHint = useDropHint();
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

function Folder({ bucket, place }: At) {
  const listing = useListing({ bucket, place });
  const [selected, setSelected] = useSelection(bucketHref(bucket, place));
  // The browser's Back button can change `place.versions` under an open dialog.
  const [deleting, setDeleting] = useState<{ targets: Entry[]; versions: boolean }>();
  const askToDelete = (targets: Entry[]) => setDeleting({ targets, versions: place.versions });
  const dropHint = useDropHint();
  const top = useRef<HTMLDivElement>(null);
  const isStale = listing.isPlaceholderData;
  const rows = listing.data ? rowsOf(listing.data, place) : [];
  const chosen = isStale ? [] : rows.filter((entry) => selected.has(entryId(entry)));
  const listingId = bucketHref(bucket, { ...place, page: "", pageVersion: "" });
  const handlers = pagerHandlers(listingId, place, listing.data?.next, (cursor) => {
    if (isStale) return;
    navigate(bucketHref(bucket, { ...place, ...cursor }));
    // The buttons below the table continue at the top of the new page.
    if (!top.current?.contains(document.activeElement)) top.current?.focus();
  });
  return (
    <>
      <div ref={top} tabIndex={-1} style={{ outline: "none" }}>
        <Toolbar bucket={bucket} place={place}>
          {chosen.length > 0 && (
            <WriteButton
              color="red"
              variant="light"
              leftSection={<Trash2 size={16} />}
              onClick={() => askToDelete(chosen)}
            >
              Delete {chosen.length} selected
            </WriteButton>
          )}
          <PageButtons {...handlers} />
        </Toolbar>
      </div>
      <QueryState query={listing} right={place.versions ? "s3:ListBucketVersions" : "s3:ListBucket"}>
        {(data) => (
          <>
            {isStale && <Loading />}
            {!isStale && rows.length === 0 && <Nothing place={place} listing={data} />}
            {!isStale && rows.length > 0 && (
              <ObjectTable {...{ bucket, place, rows, selected }} onSelect={setSelected} onDelete={askToDelete} />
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
      {deleting && <DeleteDialog bucket={bucket} {...deleting} onClose={() => setDeleting(undefined)} />}
    </>
  );
}

export function Browser({ bucket }: { bucket: string }) {
  const place = placeOf(useQueryParams());
  const [isNaming, setIsNaming] = useState(false);
  const actions = (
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
        <Folder key={place.prefix} bucket={bucket} place={place} />
      </Panel>
      <DropTarget bucket={bucket} prefix={place.prefix} />
      {isNaming && <NewFolder bucket={bucket} prefix={place.prefix} onClose={() => setIsNaming(false)} />}
    </>
  );
}
