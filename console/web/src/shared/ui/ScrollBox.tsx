import { type CSSProperties, type ReactNode, useEffect, useRef, useState } from "react";

import classes from "./ui.module.css";

interface ScrollBoxProps {
  label: string;
  maxHeight?: CSSProperties["maxHeight"];
  children: ReactNode;
}

/** Scrolls content that does not fit. It is a tab stop only then, so that the arrow keys can scroll it. */
export function ScrollBox({ label, maxHeight, children }: ScrollBoxProps) {
  const box = useRef<HTMLDivElement>(null);
  const [overflows, setOverflows] = useState(false);
  useEffect(() => {
    const element = box.current!;
    const observer = new ResizeObserver(() =>
      setOverflows(element.scrollWidth > element.clientWidth || element.scrollHeight > element.clientHeight),
    );
    for (const observed of [element, ...element.children]) observer.observe(observed);
    return () => observer.disconnect();
  }, []);
  const focusable = overflows ? { tabIndex: 0, role: "group", "aria-label": `${label}, scrollable` } : {};
  return (
    <div ref={box} className={classes.scrollBox} style={{ maxHeight }} {...focusable}>
      {children}
    </div>
  );
}
