import classes from "./app.module.css";

/** The logo and the name. favicon.svg has the same shapes. */
export function Mark({ size = 28 }: { size?: number }) {
  return (
    <span className={classes.mark} style={{ fontSize: size * 0.68 }}>
      <svg viewBox="0 0 32 32" width={size} height={size} aria-hidden>
        <rect width="32" height="32" rx="7" fill="#1565a8" />
        <path d="M16 5.5 21.2 14H10.8z" fill="#fff" />
        <path d="M9.7 15.8h12.6l2.4 3.9H7.3z" fill="#c5e3f8" />
        <path d="M6.2 21.5h19.6l2.1 3.5H4.1z" fill="#86c1ee" />
      </svg>
      Firn
    </span>
  );
}
