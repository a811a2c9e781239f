import { createContext, useContext } from "react";

export interface Session {
  name: string;
  arn: string;
  account: string;
  expires_ms: number;
  csrf_token: string;
  s3_endpoint: string;
  /** The pages that need a right, as far as the user has it. */
  pages: string[];
  /** The actions that the user can use on its own keys. */
  key_actions: string[];
  creates_buckets: boolean;
  region: string;
  version: string;
}

export const SessionContext = createContext<Session | undefined>(undefined);

const identityPages = ["users", "groups", "roles", "keys", "policies", "explain"];

/** Whether the user has the right that a page needs. A hidden page still opens by its address, and names that right. */
export function isUsable({ pages }: Session, page: string): boolean {
  return page === "identity" ? identityPages.some((each) => pages.includes(each)) : pages.includes(page);
}

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error("useSession is called outside a session");
  return session;
}
