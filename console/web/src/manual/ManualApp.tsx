// The manual of this release, from the pages that the build took from docs/.
import { Text } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { pages } from "manual:contents";
import { useEffect, useState } from "react";
import { useLocation } from "wouter";

import { DataTable, EmptyState, manualHref, PageHeader, Panel, QueryState, SearchInput, TextLink } from "../shared";
import { isFolder, Markdown } from "./Markdown";

const INDEX = "README.md";
const CRUMBS = [{ label: "Manual", href: "/manual" }];

function Body({ path }: { path: string }) {
  const query = useQuery({
    queryKey: ["manual", path],
    queryFn: async () => (await pages.get(path)?.load())?.default ?? "",
    staleTime: Infinity,
  });
  const { isSuccess } = query;
  // The browser looked for the section before the page was loaded. The timer waits for the title to take the focus.
  useEffect(() => {
    const timer = setTimeout(() => {
      const section = document.querySelector(`article [id="${CSS.escape(location.hash.slice(1))}"]`);
      if (!(section instanceof HTMLElement)) return;
      section.scrollIntoView();
      section.focus();
    });
    return () => clearTimeout(timer);
  }, [path, isSuccess]);
  return <QueryState query={query}>{(text) => <Markdown path={path} text={text} />}</QueryState>;
}

function Matches({ search = "", folder = "" }: { search?: string; folder?: string }) {
  const words = search.toLowerCase().match(/\S+/g) ?? [];
  const matches = [...pages]
    .map(([path, { title, headings }]) => ({ path, title, headings }))
    .filter(({ path, title, headings }) => {
      const text = [path, title, ...headings].join(" ").toLowerCase();
      return path.startsWith(folder) && words.every((word) => text.includes(word));
    });
  const sections = (headings: string[]) =>
    headings.filter((heading) => words.some((word) => heading.toLowerCase().includes(word))).join(" · ");
  return (
    <DataTable
      label="Pages"
      rows={matches}
      rowKey={({ path }) => path}
      columns={[
        {
          header: "Page",
          cell: ({ path, title, headings }) => (
            <>
              <TextLink href={manualHref(path)}>{title}</TextLink>
              <Text size="xs" c="dimmed">
                {sections(headings)}
              </Text>
            </>
          ),
        },
        { header: "File", cell: ({ path }) => <code>docs/{path}</code>, wide: true },
      ]}
      empty="No title or heading matches."
    />
  );
}

function Contents() {
  const [search, setSearch] = useState("");
  return (
    <>
      <PageHeader title="Manual" />
      <Panel>
        <SearchInput name="Search titles and headings" value={search} onChange={setSearch} />
        {search.trim() === "" && pages.has(INDEX) ? <Body path={INDEX} /> : <Matches search={search} />}
      </Panel>
    </>
  );
}

/** Up to release 0.4.0, the console also showed the pages for contributors, so a bookmark may name one. */
function MissingPage() {
  return (
    <EmptyState title="The manual has no such page.">
      The pages for contributors, such as formats and decisions, are in <code>docs/internals</code> of Firn's source.
    </EmptyState>
  );
}

export default function ManualApp() {
  const name = useLocation()[0].replace(/^\/manual\/?/, "");
  if (name === "") return <Contents />;
  const path = `${name}.md`;
  const page = pages.get(path);
  if (!page && isFolder(name)) {
    return (
      <>
        <PageHeader title={`docs/${name}`} crumbs={CRUMBS} />
        <Panel>
          <Matches folder={`${name}/`} />
        </Panel>
      </>
    );
  }
  return (
    <>
      <PageHeader title={page?.title ?? "Page not found"} crumbs={CRUMBS} />
      <Panel>{page ? <Body key={path} path={path} /> : <MissingPage />}</Panel>
    </>
  );
}
