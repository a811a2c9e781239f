import { ApiError, errorMessage } from "../../shared";

/** A report lists this many. */
export const FAILURES_KEPT = 100;

export interface Failure {
  key: string;
  versionId?: string;
  reason: string;
}

/** The server's reason, such as a lock or a quota. A denial without a reason names the right that is missing. */
export function describeFailure(error: unknown, right: string): string {
  const message = errorMessage(error);
  return /^Access Denied\.?$/.test(message) ? `Access denied. This needs the right ${right}.` : message;
}

/** For `catch`: throws the error again, with the right in its message if that is the reason. */
export function explaining(right: string): (error: unknown) => never {
  return (error) => {
    throw new Error(describeFailure(error, right));
  };
}

export function hasStatus(error: unknown, ...statuses: number[]): boolean {
  return error instanceof ApiError && statuses.includes(error.status);
}
