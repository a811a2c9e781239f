import { Checkbox, Text } from "@mantine/core";
import { useInputState } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { useMemo, useState } from "react";

import { CodeBlock, EmptyState, formatBytes, Panel, QueryState, visibleText } from "../../shared";
import { type ObjectInfo, type ObjectRef, objectUrl, readRange } from "../api/objects";
import classes from "../buckets.module.css";
import { nameOf } from "../links";
import { indentJson } from "./json";
import { imageType, previewKind } from "./kinds";
import { ParquetPreview } from "./ParquetPreview";

const TEXT_BYTES_MAX = 128 << 10;
const IMAGE_BYTES_MAX = 32 << 20;
/** Each control character is shown as an element of its own. */
const CONTROLS_MAX = 5000;

export interface PreviewProps {
  object: ObjectRef;
  info: ObjectInfo;
}

function NoPreview({ children }: { children: string }) {
  return <EmptyState title="No preview">{children}</EmptyState>;
}

/** Browsers run no script of an SVG in an <img>. A blob: URL would not be safe: it can be opened as a page. */
function ImagePreview({ object, info }: PreviewProps) {
  const [hasFailed, setHasFailed] = useState(false);
  if (info.size > IMAGE_BYTES_MAX) return <NoPreview>The image is too large. Download it to see it.</NoPreview>;
  if (hasFailed) return <NoPreview>The browser could not load this object as an image.</NoPreview>;
  return (
    <img
      className={classes.image}
      src={objectUrl(object, imageType(object.key, info.contentType))}
      alt={visibleText(nameOf(object.key))}
      onError={() => setHasFailed(true)}
    />
  );
}

/** Null for binary data. A character that the range cuts in two is left out. */
function decodeText(bytes: Uint8Array, isCut: boolean): string | null {
  const text = new TextDecoder().decode(bytes, { stream: isCut });
  const unreadable = text.match(/(?![\t\n\r])[\p{Cc}\p{Cf}\ufffd]/gu)?.length ?? 0;
  return text.includes("\0") || unreadable > Math.min(CONTROLS_MAX, 8 + text.length / 10) ? null : text;
}

function TextView({ text, isJson }: { text: string; isJson: boolean }) {
  const [isIndented, setIsIndented] = useInputState(true);
  const canIndent = isJson && /^\s*[{[]/.test(text);
  const shown = useMemo(() => (canIndent && isIndented ? indentJson(text) : text), [canIndent, isIndented, text]);
  return (
    <>
      {canIndent && <Checkbox label="Indent" checked={isIndented} onChange={setIsIndented} />}
      <CodeBlock code={shown} label="Contents" maxHeight={560} />
    </>
  );
}

function TextPreview({ object, info, isJson }: PreviewProps & { isJson: boolean }) {
  const isCut = info.size > TEXT_BYTES_MAX;
  const range = { start: 0, end: Math.min(info.size, TEXT_BYTES_MAX) };
  const query = useQuery({
    queryKey: ["preview", "text", object, info.etag],
    queryFn: async ({ signal }) => decodeText(await readRange(object, info.etag, range, signal), isCut),
    staleTime: Infinity,
    gcTime: 0,
  });
  return (
    <QueryState query={query}>
      {(text) =>
        text === null ? (
          <NoPreview>This object is not text, JSON, an image or Parquet.</NoPreview>
        ) : (
          <>
            <TextView text={text} isJson={isJson} />
            {isCut && (
              <Text size="sm" c="dimmed">
                The first {formatBytes(TEXT_BYTES_MAX)} of {formatBytes(info.size)}.
              </Text>
            )}
          </>
        )
      }
    </QueryState>
  );
}

function PreviewBody({ object, info }: PreviewProps) {
  const kind = previewKind(object.key, info.contentType);
  if (info.size === 0) return <NoPreview>The object is empty.</NoPreview>;
  if (kind === "image") return <ImagePreview object={object} info={info} />;
  // Browsers decode such a body themselves, and fail on a range of it.
  if (/gzip|deflate|br|zstd/i.test(info.headers["content-encoding"] ?? "")) {
    return <NoPreview>The object is stored compressed. Download it to see it.</NoPreview>;
  }
  if (kind === "parquet") return <ParquetPreview object={object} info={info} />;
  return <TextPreview object={object} info={info} isJson={kind === "json"} />;
}

export function Preview(props: PreviewProps) {
  return (
    <Panel title="Preview">
      <PreviewBody {...props} />
    </Panel>
  );
}
