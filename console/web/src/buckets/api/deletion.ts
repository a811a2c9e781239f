import { ApiError, parseXml, s3, xmlChildren, xmlText } from "../../shared";
import { node, optionalNode, sendDocument } from "./documents";
import { describeFailure, explaining, type Failure, FAILURES_KEPT, hasStatus } from "./failures";
import { type Entry, pagesBelow } from "./listing";

export type Target = Pick<Entry, "kind" | "key" | "versionId">;

export interface DeleteProgress {
  deleted: number;
  failed: number;
  /** The first of the failures. */
  failures: Failure[];
}

export interface DeleteOptions {
  bucket: string;
  /** Deletes all versions below a folder, not only its current objects. */
  versions: boolean;
  bypassGovernance: boolean;
  /** Ends the deletion after the batch that is running, whose result still counts. */
  stop: AbortSignal;
  onProgress: (progress: DeleteProgress) => void;
}

function fitsXml({ key }: Target): boolean {
  return !/(?![\t\n\r\x7f-\x9f])\p{Cc}|[\ufffe\uffff]/u.test(key);
}

function failureOf(key: string, versionId: string | undefined, error: unknown): Failure {
  return { key, versionId, reason: describeFailure(error, versionId ? "s3:DeleteObjectVersion" : "s3:DeleteObject") };
}

function headersOf({ bypassGovernance }: DeleteOptions): Record<string, string> {
  return bypassGovernance ? { "x-amz-bypass-governance-retention": "true" } : {};
}

async function deleteTogether(targets: Target[], options: DeleteOptions): Promise<Failure[]> {
  if (targets.length === 0) return [];
  const objects = targets.map(({ key, versionId }) =>
    node("Object", [node("Key", key), optionalNode("VersionId", versionId)]),
  );
  const request = { method: "POST", bucket: options.bucket, query: { delete: "" }, headers: headersOf(options) };
  const response = await sendDocument(request, node("Delete", [node("Quiet", "true"), ...objects])).catch(
    explaining("s3:DeleteObject"),
  );
  return xmlChildren(parseXml(await response.text()), "Error").map((each) => {
    const error = new ApiError(0, xmlText(each, "Code") ?? "", xmlText(each, "Message") ?? "");
    return failureOf(xmlText(each, "Key") ?? "", xmlText(each, "VersionId"), error);
  });
}

async function deleteAlone({ key, versionId }: Target, options: DeleteOptions): Promise<Failure[]> {
  try {
    await s3({ method: "DELETE", bucket: options.bucket, key, query: { versionId }, headers: headersOf(options) });
    return [];
  } catch (error) {
    if (!hasStatus(error, 403)) throw error;
    return [failureOf(key, versionId, error)];
  }
}

/** Deletes objects, versions and everything below folders. A key that the server rejects does not stop the others. */
export async function deleteAll(targets: Target[], options: DeleteOptions): Promise<DeleteProgress> {
  let progress: DeleteProgress = { deleted: 0, failed: 0, failures: [] };

  function record(count: number, failures: Failure[]): void {
    progress = {
      deleted: progress.deleted + count - failures.length,
      failed: progress.failed + failures.length,
      failures: [...progress.failures, ...failures].slice(0, FAILURES_KEPT),
    };
    options.onProgress(progress);
  }

  async function deleteBatch(batch: Target[]): Promise<void> {
    const together = batch.filter(fitsXml);
    record(together.length, await deleteTogether(together, options));
    for (const target of batch) {
      if (!fitsXml(target) && !options.stop.aborted) record(1, await deleteAlone(target, options));
    }
  }

  await deleteBatch(targets.filter(({ kind }) => kind !== "folder"));
  for (const folder of targets.filter(({ kind }) => kind === "folder")) {
    for await (const batch of pagesBelow(options.bucket, folder.key, options.versions)) {
      if (options.stop.aborted) return progress;
      await deleteBatch(batch);
    }
  }
  return progress;
}
