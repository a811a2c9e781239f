import classes from "./charts.module.css";

export function Legend({ items }: { items: { label: string; color: string }[] }) {
  return (
    <ul className={classes.legend} aria-label="Legend">
      {items.map(({ label, color }) => (
        <li key={label}>
          <span className={classes.swatch} style={{ background: color }} />
          {label}
        </li>
      ))}
    </ul>
  );
}
