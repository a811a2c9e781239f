import { type MantineColorScheme, Text, useMantineColorScheme } from "@mantine/core";
import { LogOut, Moon, Sun, SunMoon } from "lucide-react";
import { useContext } from "react";

import { basePath, errorMessage, notify, UserText, useSession, visibleText } from "../shared";
import classes from "./app.module.css";
import { SignOutContext } from "./SessionGate";

const schemes = {
  auto: { label: "system", Icon: SunMoon, next: "light" },
  light: { label: "light", Icon: Sun, next: "dark" },
  dark: { label: "dark", Icon: Moon, next: "auto" },
} as const satisfies Record<MantineColorScheme, unknown>;

/** The foot of the sidebar: the user, the theme switch and sign-out. */
export function Account() {
  const session = useSession();
  const signOut = useContext(SignOutContext);
  const { colorScheme, setColorScheme } = useMantineColorScheme();
  const { label, Icon, next } = schemes[colorScheme];
  const reportFailure = (error: unknown) => notify(`You are still signed in. ${errorMessage(error)}`, "bad");
  return (
    <div className={classes.navigation}>
      <div className={classes.user} title={visibleText(session.arn)}>
        <Text size="xs" c="dimmed">
          Signed in as
        </Text>
        <Text fw={600}>
          <UserText text={session.name} />
        </Text>
      </div>
      <button type="button" onClick={() => setColorScheme(next)}>
        <Icon size={18} />
        Theme: {label}
      </button>
      <button type="button" onClick={() => void signOut().catch(reportFailure)}>
        <LogOut size={18} />
        Sign out
      </button>
      <div className={classes.version}>
        Firn {session.version} ·{" "}
        <a href={`${basePath}/THIRD-PARTY.txt`} target="_blank" rel="noreferrer">
          Licences
        </a>
      </div>
    </div>
  );
}
