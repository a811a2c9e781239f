import classes from "./text.module.css";

// Outer spaces, controls, format characters (bidirectional overrides, zero-width spaces), line separators and lone
// surrogates. Joiners stay: emoji and several scripts need them.
const invisible = /(^ | $|(?!\u200c|\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}])/u;
const invisibleInLines = /((?![\t\n]|\r\n|\u200c|\u200d)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}])/u;
const names: Record<string, string> = { "\n": "\\n", "\r": "\\r", "\t": "\\t", " ": "␣" };

function nameOf(character: string): string {
  const code = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, "0");
  return names[character] ?? (code.length > 4 ? `\\u{${code}}` : `\\u${code}`);
}

/** The text with invisible characters as escapes, for attributes and titles. */
export function visibleText(text: string): string {
  return text
    .split(invisible)
    .map((part, index) => (index % 2 === 1 ? nameOf(part) : part))
    .join("");
}

interface UserTextProps {
  text: string;
  mono?: boolean;
  /** Keeps line ends, tabs and outer spaces as they are. */
  multiline?: boolean;
}

/** A name that a user chose. Invisible characters appear as marked escapes, and it cannot reorder the text around. */
export function UserText({ text, mono = false, multiline = false }: UserTextProps) {
  return (
    <bdi className={classes.userText} data-mono={mono || undefined}>
      {text.split(multiline ? invisibleInLines : invisible).map((part, index) =>
        index % 2 === 1 ? (
          <span key={index} className={classes.escape}>
            {nameOf(part)}
          </span>
        ) : (
          part
        ),
      )}
    </bdi>
  );
}
