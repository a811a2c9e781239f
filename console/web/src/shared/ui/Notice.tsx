import { Alert } from "@mantine/core";
import { CircleAlert, CircleCheck, Info, Lock, TriangleAlert } from "lucide-react";
import type { ReactNode } from "react";

import { errorMessage, isDenied } from "../api/errors";
import { UserText } from "../text/UserText";
import { type Tone, toneColors } from "./tone";

const icons = { good: CircleCheck, warning: TriangleAlert, bad: CircleAlert, neutral: Info, info: Info };

interface NoticeProps {
  tone: Tone;
  title?: ReactNode;
  icon?: ReactNode;
  children?: ReactNode;
}

export function Notice({ tone, title, icon, children }: NoticeProps) {
  const Icon = icons[tone];
  return (
    <Alert
      color={toneColors[tone]}
      title={title}
      icon={icon ?? <Icon size={18} />}
      role={tone === "bad" ? "alert" : "status"}
      p="sm"
    >
      {children}
    </Alert>
  );
}

/** Nothing without an error. `right` is the action that the request needs, which is named if it was denied. */
export function ErrorNotice({ error, right, action }: { error: unknown; right?: string; action?: ReactNode }) {
  if (error == null) return null;
  if (isDenied(error) && right) {
    return (
      <Notice tone="neutral" icon={<Lock size={18} />} title="Access denied">
        This needs the right <code>{right}</code>. An administrator can grant it in a policy.
      </Notice>
    );
  }
  return (
    <Notice tone="bad">
      <UserText text={errorMessage(error)} /> {action}
    </Notice>
  );
}
