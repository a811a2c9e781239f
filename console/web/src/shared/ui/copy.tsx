import { ActionIcon } from "@mantine/core";
import { Copy } from "lucide-react";

import { UserText } from "../text/UserText";
import { ScrollBox } from "./ScrollBox";
import { notify } from "./toasts";
import classes from "./ui.module.css";

/** Browsers offer the Clipboard API only over HTTPS and on localhost. Elsewhere the older command still works. */
async function writeClipboard(text: string): Promise<void> {
  if (window.isSecureContext) return navigator.clipboard.writeText(text);
  const supply = (event: ClipboardEvent) => {
    event.clipboardData?.setData("text/plain", text);
    event.preventDefault();
  };
  document.addEventListener("copy", supply);
  const copied = document.execCommand("copy");
  document.removeEventListener("copy", supply);
  if (!copied) throw new Error("the browser rejected the copy command");
}

/** The button is named "Copy " and the label. */
export function CopyButton({ value, label }: { value: string; label: string }) {
  const name = /^copy\b/i.test(label) ? label : `Copy ${label}`;
  const copy = () =>
    void writeClipboard(value).then(
      () => notify("Copied to the clipboard."),
      () => notify("The browser did not allow copying. Select the text and copy it.", "bad"),
    );
  return (
    <ActionIcon variant="subtle" color="gray" aria-label={name} title={name} onClick={copy} className={classes.copy}>
      <Copy size={15} />
    </ActionIcon>
  );
}

interface CodeBlockProps {
  code: string;
  label: string;
  /** Breaks long lines, as for a URL. */
  wrap?: boolean;
  maxHeight?: number | string;
}

export function CodeBlock({ code, label, wrap = false, maxHeight = 480 }: CodeBlockProps) {
  return (
    <div className={classes.code} role="group" aria-label={label}>
      <ScrollBox label={label} maxHeight={maxHeight}>
        <pre data-wrap={wrap || undefined}>
          <UserText text={code} multiline />
        </pre>
      </ScrollBox>
      <CopyButton value={code} label={label} />
    </div>
  );
}
