import { Button } from "@mantine/core";
import { QueryClient, QueryClientProvider } from "@tanstack/react-query";
import { createContext, type ReactNode, useCallback, useEffect, useState } from "react";

import { ApiError, consoleApi, ErrorNotice, isDenied, Loading } from "../shared";
import { setAuthentication } from "../shared/api/transport";
import { type Session, SessionContext } from "../shared/session";
import classes from "./app.module.css";
import { SignIn } from "./SignIn";

type State =
  | { kind: "checking" }
  | { kind: "failed"; error: unknown }
  | { kind: "signedOut"; expired: boolean }
  | { kind: "signedIn"; session: Session; cache: QueryClient };

export const SignOutContext = createContext<() => Promise<void>>(() => Promise.resolve());

function isTransient(error: unknown): boolean {
  return error instanceof ApiError && [0, 502, 503, 504].includes(error.status);
}

/** Each session has its own cache, so that no user sees the data of the previous one. */
function newCache(): QueryClient {
  return new QueryClient({
    defaultOptions: {
      // A browser without internet access may call itself offline, and still reach the server.
      queries: {
        networkMode: "always",
        retry: (failures, error) => failures < 1 && isTransient(error),
        refetchOnWindowFocus: (query) => !isDenied(query.state.error),
      },
      mutations: { networkMode: "always" },
    },
  });
}

function useSessionState() {
  const [state, setState] = useState<State>({ kind: "checking" });
  const end = useCallback((expired: boolean) => {
    setAuthentication(undefined);
    setState({ kind: "signedOut", expired });
  }, []);
  const begin = useCallback(
    (session: Session) => {
      setAuthentication({ csrfToken: session.csrf_token, onRejected: () => end(true) });
      setState({ kind: "signedIn", session, cache: newCache() });
    },
    [end],
  );
  const check = useCallback(() => {
    consoleApi.get<Session>("session").then(begin, (error: unknown) => {
      if (error instanceof ApiError && error.status === 401) end(false);
      else setState({ kind: "failed", error });
    });
  }, [begin, end]);
  const signOut = useCallback(async () => {
    await consoleApi.delete("session");
    end(false);
  }, [end]);
  useEffect(check, [check]);
  return { state, begin, check, signOut };
}

/** Shows its children to a signed-in user, and the sign-in page to anyone else. The address stays as it is. */
export function SessionGate({ children }: { children: ReactNode }) {
  const { state, begin, check, signOut } = useSessionState();
  switch (state.kind) {
    case "checking":
      return <Loading />;
    case "failed":
      return (
        <main className={classes.centered}>
          <ErrorNotice error={state.error} />
          <Button onClick={check}>Try again</Button>
        </main>
      );
    case "signedOut":
      return <SignIn expired={state.expired} onSignedIn={begin} />;
    case "signedIn":
      return (
        <SessionContext value={state.session}>
          <SignOutContext value={signOut}>
            <QueryClientProvider client={state.cache}>{children}</QueryClientProvider>
          </SignOutContext>
        </SessionContext>
      );
  }
}
