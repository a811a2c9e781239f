import { type QueryClient, useQuery, useQueryClient, type UseQueryResult } from "@tanstack/react-query";

/** A query whose result `refreshBucket` renews. */
export function useBucketQuery<T>(
  bucket: string,
  name: unknown[],
  read: (signal: AbortSignal) => Promise<T>,
): UseQueryResult<T> {
  // Nothing stays cached, so paging through a large bucket takes constant memory.
  return useQuery({ queryKey: ["s3", bucket, ...name], queryFn: ({ signal }) => read(signal), gcTime: 0 });
}

export async function refreshBucket(client: QueryClient, bucket: string): Promise<void> {
  const keys = [["s3", bucket], ["buckets"], ["admin", "usage"], ["admin", `quotas/${bucket}`]];
  await Promise.all(keys.map((queryKey) => client.invalidateQueries({ queryKey })));
}

/** Returns a function that reads again all that the page shows about the bucket. */
export function useRefresh(bucket: string): () => Promise<void> {
  const client = useQueryClient();
  return () => refreshBucket(client, bucket);
}
