import { useMemo } from "react";
import { navigate as browserNavigate, useSearch } from "wouter/use-browser-location";

import { basePath } from "./api/urls";

export function navigate(url: string, options?: { replace?: boolean }): void {
  browserNavigate(basePath + url, options);
}

/** The query string, decoded exactly once. Names that users choose belong here, not in the path. */
export function useQueryParams(): URLSearchParams {
  const search = useSearch();
  return useMemo(() => new URLSearchParams(search), [search]);
}
