import { Group, Text } from "@mantine/core";
import { type ReactNode, useId } from "react";

import classes from "./page.module.css";

interface PanelProps {
  title?: ReactNode;
  description?: ReactNode;
  actions?: ReactNode;
  children: ReactNode;
}

/** A card. With a title, it is a region of that name. */
export function Panel({ title, description, actions, children }: PanelProps) {
  const titleId = useId();
  return (
    <section className={classes.panel} aria-labelledby={title ? titleId : undefined}>
      {(title || actions) && (
        <div className={classes.panelHeader}>
          <div className={classes.titles}>
            {title && <h2 id={titleId}>{title}</h2>}
            {description && (
              <Text component="div" size="sm" c="dimmed">
                {description}
              </Text>
            )}
          </div>
          {actions && <Group gap="xs">{actions}</Group>}
        </div>
      )}
      {children}
    </section>
  );
}

/** Panels side by side, or stacked where they would be too narrow. */
export function PanelGrid({ columnWidthMin = 360, children }: { columnWidthMin?: number; children: ReactNode }) {
  const gridTemplateColumns = `repeat(auto-fit, minmax(min(100%, ${columnWidthMin}px), 1fr))`;
  return (
    <div className={classes.panels} style={{ gridTemplateColumns }}>
      {children}
    </div>
  );
}

export function StatGrid({ children }: { children: ReactNode }) {
  return <div className={classes.stats}>{children}</div>;
}

export function Stat({ label, value, hint }: { label: string; value: ReactNode; hint?: ReactNode }) {
  return (
    <div className={classes.stat} role="group" aria-label={label}>
      <div className={classes.statNote}>{label}</div>
      <div className={classes.statValue}>{value}</div>
      {hint && <div className={classes.statNote}>{hint}</div>}
    </div>
  );
}

/** Names and values. Items that are false, null or undefined are left out. */
export function Facts({ items }: { items: (readonly [ReactNode, ReactNode] | false | null | undefined)[] }) {
  return (
    <dl className={classes.facts}>
      {items.map(
        (item, index) =>
          item && (
            <div key={index}>
              <dt>{item[0]}</dt>
              <dd>{item[1]}</dd>
            </div>
          ),
      )}
    </dl>
  );
}
