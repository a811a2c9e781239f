/** Copies or moves objects and folders. */

import { copyObject, moveObject } from "./copy";
import { describeFailure, type Failure, FAILURES_KEPT, hasStatus } from "./failures";
import { pagesBelow } from "./listing";

const OBJECTS_AT_ONCE = 4;

/** The keys of an object, or the prefixes of a folder. */
export interface Route {
  isFolder: boolean;
  from: string;
  to: string;
}

export interface Relocation {
  moves: boolean;
  fromBucket: string;
  toBucket: string;
  routes: Route[];
  replace: boolean;
}

export interface RelocationProgress {
  done: number;
  failed: number;
  /** The first of the failures. */
  failures: Failure[];
  /** The objects that were left alone because their destination exists. */
  conflicts: Route[];
}

/** Why the destination is impossible, if it is. A folder that overlaps its source would be listed while it is written. */
export function findOverlap({ fromBucket, toBucket, routes }: Relocation): string | undefined {
  if (fromBucket !== toBucket) return undefined;
  if (routes.some(({ from, to }) => from === to)) return "The destination is the same as the source.";
  for (const { from, isFolder } of routes) {
    if (isFolder && routes.some(({ to }) => to.startsWith(from))) return "A folder cannot be put into itself.";
    if (routes.some((other) => other.isFolder && from.startsWith(other.to))) {
      return "A folder cannot be merged into a folder that contains it.";
    }
  }
  return undefined;
}

async function* objectRoutes({ fromBucket, routes }: Relocation): AsyncGenerator<Route> {
  for (const route of routes) {
    if (!route.isFolder) {
      yield route;
      continue;
    }
    for await (const page of pagesBelow(fromBucket, route.from, false)) {
      yield* page.map(({ key }) => ({ isFolder: false, from: key, to: route.to + key.slice(route.from.length) }));
    }
  }
}

/**
 * Adds its results to `progress`. An object that the server rejects does not stop the others. `stop` ends the work after
 * the objects that are under way.
 */
export async function relocate(job: Relocation, progress: RelocationProgress, stop: AbortSignal, onStep: () => void) {
  const right = job.moves ? "s3:GetObject and s3:DeleteObject, and s3:PutObject" : "s3:PutObject";

  async function relocateOne(route: Route): Promise<void> {
    const write = { bucket: job.toBucket, key: route.to, replace: job.replace, signal: stop };
    try {
      const written = await (job.moves ? moveObject : copyObject)({ bucket: job.fromBucket, key: route.from }, write);
      if (written === "exists") progress.conflicts.push(route);
      else progress.done++;
    } catch (error) {
      if (stop.aborted || hasStatus(error, 0, 401)) throw error;
      const reason = describeFailure(error, `${right} on the destination`);
      if (progress.failed++ < FAILURES_KEPT) progress.failures.push({ key: route.from, reason });
    }
    onStep();
  }

  // The workers share the generator, so the first one that leaves its loop ends it for all.
  const pending = objectRoutes(job);
  async function work(): Promise<void> {
    for await (const route of pending) {
      if (stop.aborted) return;
      await relocateOne(route);
    }
  }
  const results = await Promise.allSettled(Array.from({ length: OBJECTS_AT_ONCE }, work));
  for (const result of results) if (result.status === "rejected") throw result.reason;
}
