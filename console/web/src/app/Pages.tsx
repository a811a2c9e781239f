import { Button } from "@mantine/core";
import { Component, lazy, type ReactNode, Suspense } from "react";
import { useLocation } from "wouter";

import { Overview } from "../overview/Overview";
import { EmptyState, errorMessage, Loading, PageHeader, TextLink, UserText } from "../shared";

const pages = new Map<string, React.ComponentType>([
  ["", Overview],
  ["buckets", lazy(() => import("../buckets/BucketsApp"))],
  ["tables", lazy(() => import("../tables/TablesApp"))],
  ["load", lazy(() => import("../load/LoadApp"))],
  ["tiers", lazy(() => import("../tiers/TiersApp"))],
  ["sites", lazy(() => import("../sites/SitesApp"))],
  ["identity", lazy(() => import("../identity/IdentityApp"))],
  ["manual", lazy(() => import("../manual/ManualApp"))],
]);

function NotFound() {
  return (
    <>
      <PageHeader title="Page not found" />
      <EmptyState title="The console has no page at this address.">
        Go to the <TextLink href="/">overview</TextLink>.
      </EmptyState>
    </>
  );
}

/** Keeps the navigation usable if a page throws, or if its code is gone because the server was upgraded. */
class PageBoundary extends Component<{ children: ReactNode }, { error?: unknown }> {
  override state: { error?: unknown } = {};

  static getDerivedStateFromError(error: unknown) {
    return { error };
  }

  override componentDidCatch(error: unknown) {
    reportError(error);
  }

  override render() {
    if (this.state.error === undefined) return this.props.children;
    return (
      <>
        <PageHeader title="This page could not be shown" />
        <EmptyState
          title="Reload the console. The server may have been upgraded or restarted."
          action={<Button onClick={() => location.reload()}>Reload</Button>}
        >
          <UserText text={errorMessage(this.state.error)} />
        </EmptyState>
      </>
    );
  }
}

/** Chooses the page by the first segment of the path. Each page routes the rest. */
export function Pages() {
  const section = useLocation()[0].split("/")[1] ?? "";
  const Page = pages.get(section) ?? NotFound;
  return (
    <PageBoundary key={section}>
      <Suspense fallback={<Loading />}>
        <Page />
      </Suspense>
    </PageBoundary>
  );
}
