import { createContext, useContext } from "react";

export interface Session {
  name: string;
  arn: string;
  account: string;
  expires_ms: number;
  csrf_token: string;
  s3_endpoint: string;
  region: string;
  version: string;
}

export const SessionContext = createContext<Session | undefined>(undefined);

export function useSession(): Session {
  const session = useContext(SessionContext);
  if (!session) throw new Error("useSession is called outside a session");
  return session;
}
