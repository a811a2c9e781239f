import { NativeSelect, Textarea, type TextareaProps, TextInput, type TextInputProps } from "@mantine/core";

interface Controlled {
  value: string;
  onChange: (value: string) => void;
}

/** Names and policies must reach the server exactly as typed. */
const verbatim = { autoComplete: "off", autoCapitalize: "off", autoCorrect: "off", spellCheck: false };

export function TextField({ onChange, ...props }: Omit<TextInputProps, keyof Controlled> & Controlled) {
  return <TextInput {...verbatim} {...props} onChange={(event) => onChange(event.currentTarget.value)} />;
}

export function CodeField({ onChange, ...props }: Omit<TextareaProps, keyof Controlled> & Controlled) {
  return (
    <Textarea
      rows={16}
      resize="vertical"
      styles={{ input: { fontFamily: "var(--mantine-font-family-monospace)" } }}
      {...verbatim}
      {...props}
      onChange={(event) => onChange(event.currentTarget.value)}
    />
  );
}

const lifetimes = [
  { value: "0", label: "Never" },
  ...[1, 7, 30, 90, 365].map((days) => ({
    value: String(days * 86_400),
    label: `In ${days} day${days === 1 ? "" : "s"}`,
  })),
];

/** The lifetime of a key. 0 is unlimited. */
export function LifetimeField({ seconds, onChange }: { seconds: number; onChange: (seconds: number) => void }) {
  return (
    <NativeSelect
      label="Expires"
      data={lifetimes}
      value={seconds}
      onChange={(event) => onChange(Number(event.currentTarget.value))}
    />
  );
}

export function linesOf(text: string): string[] {
  return text
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "");
}
