import { CircleAlert, CircleCheck } from "lucide-react";
import { useEffect, useState } from "react";

import { UserText } from "../text/UserText";
import { toneFill } from "./tone";
import classes from "./ui.module.css";

interface Toast {
  id: number;
  text: string;
  tone: "good" | "bad";
}

const shownMs = 6000;
const shownMax = 3;
let nextId = 0;
let show: ((toast: Toast) => void) | undefined;

/** Briefly confirms that an action is done. Screen readers announce it. */
export function notify(text: string, tone: Toast["tone"] = "good"): void {
  show?.({ id: nextId++, text, tone });
}

export function Toasts() {
  const [toasts, setToasts] = useState<Toast[]>([]);
  useEffect(() => {
    show = (toast) => {
      setToasts((shown) => [...shown.filter(({ text }) => text !== toast.text), toast].slice(-shownMax));
      setTimeout(() => setToasts((shown) => shown.filter((other) => other !== toast)), shownMs);
    };
    return () => (show = undefined);
  }, []);
  return (
    <div className={classes.toasts} aria-live="polite">
      {toasts.map(({ id, text, tone }) => {
        const Icon = tone === "good" ? CircleCheck : CircleAlert;
        return (
          <div key={id} className={classes.toast}>
            <Icon size={18} style={{ color: toneFill(tone), flex: "none" }} />
            <UserText text={text} />
          </div>
        );
      })}
    </div>
  );
}
