import { useAdmin } from "../shared";

export interface Usage {
  bucket: string;
  objects: number;
  bytes: number;
  noncurrent_versions: number;
  noncurrent_bytes: number;
  tiered_bytes: number;
}

/** The usage of one bucket, or of all. It needs the right firn:GetUsage. */
export function useUsage(bucket?: string) {
  return useAdmin<{ buckets: Usage[] }>("usage", { bucket });
}
