import { formatCount, UserText } from "../shared";
import classes from "./buckets.module.css";

const SHOWN_MAX = 8;

/** The keys that a question is about. */
export function KeyList({ keys }: { keys: string[] }) {
  return (
    <ul className={classes.keyList}>
      {keys.slice(0, SHOWN_MAX).map((key, index) => (
        <li key={index}>
          <UserText text={key} mono />
        </li>
      ))}
      {keys.length > SHOWN_MAX && <li>and {formatCount(keys.length - SHOWN_MAX)} more</li>}
    </ul>
  );
}
