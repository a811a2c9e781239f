import type { Cursor } from "../api/listing";

const FIRST: Cursor = { page: "", pageVersion: "" };
const REMEMBERED_MAX = 2000;

/** For each page reached with "Next", the page before it. S3 can only list forwards. */
const previousPages = new Map<string, Cursor>();

/** The handlers of a Pager. `listing` identifies the listing that the cursors belong to. */
export function pagerHandlers(listing: string, current: Cursor, next: Cursor | undefined, go: (to: Cursor) => void) {
  const idOf = ({ page, pageVersion }: Cursor) => JSON.stringify([listing, page, pageVersion]);
  const previous = previousPages.get(idOf(current));
  const goNext = (to: Cursor) => {
    previousPages.set(idOf(to), { page: current.page, pageVersion: current.pageVersion });
    const [oldest] = previousPages.keys();
    if (oldest && previousPages.size > REMEMBERED_MAX) previousPages.delete(oldest);
    go(to);
  };
  return {
    onFirst: current.page ? () => go(FIRST) : undefined,
    onPrevious: previous && (() => go(previous)),
    onNext: next && (() => goNext(next)),
  };
}
