import type { ComponentProps } from "react";
import { Link } from "wouter";

import classes from "./ui.module.css";

/** A link to another page of the console. */
export function TextLink(props: Omit<ComponentProps<"a">, "className" | "ref"> & { href: string }) {
  return <Link {...props} className={classes.link} />;
}
