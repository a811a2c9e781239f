import { VisuallyHidden } from "@mantine/core";

import { EmptyState, formatBytes, plural, toneFill } from "../../shared";
import type { SizeClass } from "../data/types";
import classes from "./charts.module.css";
import { Legend } from "./Legend";

const compact = new Intl.NumberFormat("en-US", { notation: "compact" });
const AXIS_LABELS_MAX = 5;
/** More columns are too narrow for counts of three digits. */
const COUNTS_MAX = 10;

interface SizeHistogramProps {
  sizes: SizeClass[];
  /** Unknown without the right to the table's status. */
  targetBytes: number | undefined;
}

/** Each column covers the sizes from a power of two to the next. Column -1 holds the empty files. */
function layout({ sizes, targetBytes }: SizeHistogramProps) {
  const powerOf = (bytes: number) => (bytes < 1 ? -1 : Math.floor(Math.log2(bytes)));
  const byPower = new Map(sizes.map((size) => [powerOf(Number(size.from_bytes)), size]));
  const powers = [...byPower.keys(), ...(targetBytes ? [powerOf(targetBytes)] : [])];
  const last = Math.max(...powers);
  const first = Math.max(-1, Math.min(...powers, last - 5));
  const columns = Array.from({ length: last - first + 1 }, (_, index) => {
    const power = first + index;
    const { files = 0, bytes = 0 } = byPower.get(power) ?? {};
    return { from: Math.floor(2 ** power), to: 2 ** (power + 1), files, bytes };
  });
  return { columns, targetAt: targetBytes && (Math.log2(targetBytes) - first) / columns.length };
}

export function SizeHistogram(props: SizeHistogramProps) {
  const { sizes, targetBytes } = props;
  if (sizes.length === 0) return <EmptyState title="The table has no data files." />;
  const { columns, targetAt } = layout(props);
  const target = `${100 * (targetAt ?? 0)}%`;
  const most = Math.max(...sizes.map((size) => size.files));
  const tallest = columns.findIndex((column) => column.files === most);
  const hasRoom = most < 100 || columns.length <= COUNTS_MAX;
  const labelEvery = Math.ceil(columns.length / AXIS_LABELS_MAX);
  const smallBelow = (targetBytes ?? 0) / 2;
  return (
    <>
      <div className={classes.histogram}>
        {targetBytes !== undefined && (
          <div className={classes.targetLabel} style={{ left: target, transform: `translateX(-${target})` }}>
            Target size {formatBytes(targetBytes)}
          </div>
        )}
        <ol aria-label="Files by size">
          {columns.map(({ from, to, files, bytes }, index) => {
            const text = `${formatBytes(from)} to ${formatBytes(to)}: ${plural(files, "file")}, ${formatBytes(bytes)}`;
            const background = toneFill(to <= smallBelow ? "warning" : "info");
            return (
              <li key={to} title={text} aria-hidden={files === 0 || undefined}>
                <VisuallyHidden>{text}</VisuallyHidden>
                {files > 0 && (
                  <div
                    className={classes.column}
                    style={{ height: `${(100 * files) / most}%`, background }}
                    data-count={hasRoom || index === tallest ? compact.format(files) : undefined}
                    aria-hidden
                  />
                )}
                {index % labelEvery === 0 && (
                  <span className={classes.tick} data-size={formatBytes(from)} aria-hidden />
                )}
              </li>
            );
          })}
        </ol>
        {targetBytes !== undefined && <div className={classes.target} style={{ left: target }} />}
      </div>
      {targetBytes !== undefined && (
        <Legend
          items={[
            { label: "Below half the target size", color: toneFill("warning") },
            { label: "Larger", color: toneFill("info") },
          ]}
        />
      )}
    </>
  );
}
