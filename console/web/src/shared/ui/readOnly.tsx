// Disables the changes that another site must make.
import { Button, type ButtonProps } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Lock } from "lucide-react";
import { createContext, type ReactNode, useContext } from "react";

import { consoleApi } from "../api/clients";
import { UserText, visibleText } from "../text/UserText";
import { Notice } from "./Notice";

/** The site that accepts each kind of change. Empty for this site. */
interface Writers {
  bucket: string;
  new_buckets: string;
  identities: string;
}

const reasons: Record<keyof Writers, (site: string) => string> = {
  bucket: (site) => `This bucket is a read-only replica. Make changes at site ${site}.`,
  new_buckets: (site) => `Create buckets at site ${site}.`,
  identities: (site) => `Site ${site} manages users, keys and policies. Make changes there.`,
};

/** A switchover can happen while a page is open. */
const pollMs = 15_000;

const ReasonContext = createContext<string | undefined>(undefined);

interface WriteScopeProps {
  changes: keyof Writers;
  bucket?: string;
  children: ReactNode;
}

/** Says what its children change. While the writer is unknown they stay enabled, and the server decides. */
export function WriteScope({ changes, bucket, children }: WriteScopeProps) {
  const { data } = useQuery({
    queryKey: ["writers", bucket],
    queryFn: ({ signal }) => consoleApi.get<Writers>("writers", { bucket }, signal),
    refetchInterval: pollMs,
  });
  const site = data?.[changes];
  return <ReasonContext value={site ? reasons[changes](site) : undefined}>{children}</ReasonContext>;
}

/** Why this site rejects the changes of the enclosing scope, if it does. */
export function useReadOnlyReason(): string | undefined {
  return useContext(ReasonContext);
}

export function ReadOnlyNotice() {
  const reason = useReadOnlyReason();
  if (!reason) return null;
  return (
    <Notice tone="info" icon={<Lock size={18} />}>
      <UserText text={reason} />
    </Notice>
  );
}

/** Properties that disable a button. It stays focusable, so that its reason can be read. */
export function disabledFor(reason: string | undefined) {
  return reason && { "aria-disabled": true, "data-disabled": true, title: visibleText(reason), onClick: undefined };
}

/** A button that starts a change. */
export function WriteButton(props: ButtonProps & { onClick: () => void }) {
  return <Button {...props} {...disabledFor(useReadOnlyReason())} />;
}
