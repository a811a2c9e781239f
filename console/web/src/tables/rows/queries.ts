// Reads a table's files through S3, with the user's own rights.
import { keepPreviousData, useQuery } from "@tanstack/react-query";

import { headObject, type ObjectRef, readRange } from "../../buckets/api/objects";
import { type ReadFile, runWorker } from "../../parquet/worker";
import { ApiError, isDenied, isNotFound } from "../../shared";
import { currentSchema } from "../data/columns";
import { currentSnapshot } from "../data/snapshots";
import type { LoadedTable, TableMetadata } from "../data/types";
import workerUrl from "./rows.worker.ts?url";
import type { FirstRows, RowsTask } from "./task";

function objectAt(path: string): ObjectRef {
  const [, bucket, key] = /^s3[an]?:\/\/([a-z\d][\w.-]*)\/(.+)$/is.exec(path) ?? [];
  if (!bucket || !key) throw new Error(`The table's file ${path} is not an S3 object.`);
  return { bucket, key };
}

async function withObject<Result>(path: string, request: (object: ObjectRef) => Promise<Result>): Promise<Result> {
  try {
    return await request(objectAt(path));
  } catch (error) {
    throw isNotFound(error) ? new ApiError(404, "NoSuchKey", `The table's file ${path} is not in this store.`) : error;
  }
}

async function readFirstRows(metadata: TableMetadata, signal: AbortSignal) {
  const path = currentSnapshot(metadata)?.["manifest-list"];
  const schema = currentSchema(metadata);
  if (!path || !schema) throw new Error("The table has no manifest list or no current schema.");
  const { size } = await withObject(path, (object) => headObject(object, signal));
  const task: RowsTask = {
    manifestList: { path, size },
    schema,
    specs: metadata["partition-specs"],
    nameMapping: metadata.properties?.["schema.name-mapping.default"],
  };
  const read: ReadFile = (start, end, file = "") =>
    withObject(file, (object) => readRange(object, undefined, { start, end }, signal));
  return runWorker<RowsTask, FirstRows>(workerUrl, task, read, signal);
}

export function useFirstRows({ metadata, metadata_location: location }: LoadedTable) {
  return useQuery({
    queryKey: ["table-rows", location],
    queryFn: ({ signal }) => readFirstRows(metadata, signal),
    staleTime: Infinity,
    gcTime: 0,
  });
}

/** Whether S3 denies the user the table's metadata file, which stands for all of its files. */
export function useFilesDenied(loaded: LoadedTable | undefined): boolean {
  const location = loaded?.metadata_location ?? "";
  const probe = useQuery({
    queryKey: ["table-files-denied", location],
    queryFn: ({ signal }) => withObject(location, (object) => headObject(object, signal)).then(() => false, isDenied),
    enabled: location !== "",
    placeholderData: keepPreviousData,
  });
  return probe.data ?? false;
}
