import { Burger } from "@mantine/core";
import { type MouseEvent, type ReactNode, useState } from "react";
import { Link, useLocation } from "wouter";

import { Toasts } from "../shared/ui/toasts";
import { Account } from "./Account";
import classes from "./app.module.css";
import { Mark } from "./Mark";
import { useSections } from "./sections";
import { StoreStatus } from "./StoreStatus";

function Navigation({ onNavigate }: { onNavigate: () => void }) {
  const [location] = useLocation();
  const isCurrent = (path: string) => path.split("/")[1] === location.split("/")[1];
  const offered = useSections();
  return (
    <nav aria-label="Main" className={classes.navigation}>
      {offered.map(({ label, path, Icon }) => (
        <Link key={path} href={path} aria-current={isCurrent(path) ? "page" : undefined} onClick={onNavigate}>
          <Icon size={18} />
          {label}
        </Link>
      ))}
    </nav>
  );
}

function skipToContent(event: MouseEvent) {
  event.preventDefault();
  (document.querySelector("h1") ?? document.querySelector("main"))?.focus();
}

/** The sidebar around every page. On a narrow screen it folds into a bar with a menu button. */
export function Frame({ children }: { children: ReactNode }) {
  const [menuOpen, setMenuOpen] = useState(false);
  return (
    <div className={classes.frame}>
      <header className={classes.sidebar}>
        <a href="#content" className={classes.skip} onClick={skipToContent}>
          Skip to content
        </a>
        <div className={classes.brand}>
          <Mark />
          <Burger
            size="sm"
            className={classes.burger}
            opened={menuOpen}
            onClick={() => setMenuOpen(!menuOpen)}
            aria-label="Menu"
            aria-expanded={menuOpen}
            aria-controls="menu"
          />
        </div>
        <div id="menu" className={classes.menu} data-open={menuOpen || undefined}>
          <Navigation onNavigate={() => setMenuOpen(false)} />
          <StoreStatus onNavigate={() => setMenuOpen(false)} />
          <Account />
        </div>
      </header>
      <main id="content" tabIndex={-1} className={classes.content}>
        {children}
        <Toasts />
      </main>
    </div>
  );
}
