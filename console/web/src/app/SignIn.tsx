import { Button, Divider, PasswordInput, Stack, Text, TextInput } from "@mantine/core";
import { useDocumentTitle } from "@mantine/hooks";
import { type FormEvent, useEffect, useState } from "react";

import {
  basePath,
  consoleApi,
  ErrorNotice,
  href,
  navigate,
  Notice,
  type Session,
  useQueryParams,
  UserText,
} from "../shared";
import classes from "./app.module.css";
import { Mark } from "./Mark";

interface Provider {
  id: string;
  name: string;
}

/** By the code in `sign_in_error`. The code itself is never shown, because anyone can put it into a link. */
const providerErrors = new Map([
  ["unknown_provider", "This identity provider is no longer configured."],
  ["provider_unavailable", "The identity provider did not respond, or rejected the server's request."],
  ["invalid_state", "The sign-in took too long, or began in another browser. Try again."],
  ["provider_denied", "The identity provider denied the sign-in."],
  ["invalid_token", "The identity provider's token is not valid for this server."],
  ["access_denied", "You have no rights on this server. Ask an administrator for a policy."],
  ["session_too_large", "Your token names too many groups or policies for a session."],
  ["unavailable", "The server cannot sign you in now. Try again later."],
]);

interface Methods {
  providers: Provider[];
  ldap: boolean;
}

const keyFields = [
  { label: "Access key", name: "access_key" },
  { label: "Secret key", name: "secret_key" },
] as const;
const ldapFields = [
  { label: "User name", name: "user_name" },
  { label: "Password", name: "password" },
] as const;

function CredentialForm({ ldap, onSignedIn }: { ldap: boolean; onSignedIn: (session: Session) => void }) {
  const [nameField, secretField] = ldap ? ldapFields : keyFields;
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<unknown>();
  const submit = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault();
    if (busy) return;
    const fields = Object.fromEntries(new FormData(event.currentTarget));
    setBusy(true);
    setError(undefined);
    consoleApi
      .post<Session>("session", undefined, fields)
      .then(onSignedIn, setError)
      .finally(() => setBusy(false));
  };
  return (
    <form method="post" onSubmit={submit}>
      <Stack gap="sm">
        <TextInput
          {...nameField}
          autoComplete="username"
          autoCapitalize="none"
          spellCheck={false}
          required
          withAsterisk={false}
          autoFocus
        />
        <PasswordInput {...secretField} autoComplete="current-password" required withAsterisk={false} />
        <ErrorNotice error={error} />
        <Button type="submit" mt={4}>
          {busy ? "Signing in…" : "Sign in"}
        </Button>
      </Stack>
    </form>
  );
}

function SignInMethods({ onSignedIn }: { onSignedIn: (session: Session) => void }) {
  const [{ providers, ldap }, setMethods] = useState<Methods>({ providers: [], ldap: false });
  const [error, setError] = useState<unknown>();
  const [wantsKey, setWantsKey] = useState(false);
  useEffect(() => {
    consoleApi.get<Methods>("sign-in").then(setMethods, setError);
  }, []);
  const byLdap = ldap && !wantsKey;
  return (
    <>
      <CredentialForm key={String(byLdap)} ldap={byLdap} onSignedIn={onSignedIn} />
      {error !== undefined && (
        <Notice tone="warning">The identity providers could not be listed. Reload to try again.</Notice>
      )}
      {(ldap || providers.length > 0) && <Divider label="or" />}
      {ldap && (
        <Button variant="default" onClick={() => setWantsKey(byLdap)}>
          {byLdap ? "Use an access key" : "Use your LDAP account"}
        </Button>
      )}
      {providers.map(({ id, name }) => (
        <Button
          key={id}
          component="a"
          variant="default"
          href={href(`${basePath}/console/v1/oidc/start`, { provider: id })}
        >
          <span>
            Sign in with <UserText text={name} />
          </span>
        </Button>
      ))}
    </>
  );
}

export function SignIn({ expired, onSignedIn }: { expired: boolean; onSignedIn: (session: Session) => void }) {
  useDocumentTitle("Sign in · Firn");
  const providerError = useQueryParams().get("sign_in_error");
  const signedIn = (session: Session) => {
    if (providerError !== null) navigate("/", { replace: true });
    onSignedIn(session);
  };
  return (
    <main className={classes.centered}>
      <Mark size={40} />
      <Stack className={classes.card} gap="sm">
        <h1>Sign in</h1>
        {expired && <Notice tone="info">Your session has ended. Sign in again to continue.</Notice>}
        {providerError !== null && (
          <Notice tone="bad">
            {providerErrors.get(providerError) ?? "Sign-in with the identity provider failed."}
          </Notice>
        )}
        <SignInMethods onSignedIn={signedIn} />
      </Stack>
      <Text size="sm" c="dimmed" ta="center">
        Use the same credentials as your S3 clients.
      </Text>
    </main>
  );
}
