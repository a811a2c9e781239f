import { Button, Divider, PasswordInput, Stack, Text, TextInput } from "@mantine/core";
import { useDocumentTitle } from "@mantine/hooks";
import { type FormEvent, useEffect, useState } from "react";

import { consoleApi, ErrorNotice, href, navigate, Notice, type Session, useQueryParams, UserText } from "../shared";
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

function KeyForm({ onSignedIn }: { onSignedIn: (session: Session) => void }) {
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
          label="Access key"
          name="access_key"
          autoComplete="username"
          autoCapitalize="none"
          spellCheck={false}
          required
          withAsterisk={false}
          autoFocus
        />
        <PasswordInput
          label="Secret key"
          name="secret_key"
          autoComplete="current-password"
          required
          withAsterisk={false}
        />
        <ErrorNotice error={error} />
        <Button type="submit" mt={4}>
          {busy ? "Signing in…" : "Sign in"}
        </Button>
      </Stack>
    </form>
  );
}

function Providers() {
  const [providers, setProviders] = useState<Provider[]>([]);
  const [error, setError] = useState<unknown>();
  useEffect(() => {
    consoleApi.get<{ providers: Provider[] }>("sign-in").then((found) => setProviders(found.providers), setError);
  }, []);
  if (error) return <Notice tone="warning">The identity providers could not be listed. Reload to try again.</Notice>;
  if (providers.length === 0) return null;
  return (
    <>
      <Divider label="or" />
      {providers.map(({ id, name }) => (
        <Button key={id} component="a" variant="default" href={href("/console/v1/oidc/start", { provider: id })}>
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
        <KeyForm onSignedIn={signedIn} />
        <Providers />
      </Stack>
      <Text size="sm" c="dimmed" ta="center">
        Use the same keys as your S3 clients.
      </Text>
    </main>
  );
}
