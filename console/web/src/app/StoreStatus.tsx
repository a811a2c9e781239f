import { Text } from "@mantine/core";
import { Link } from "wouter";

import { toneOf } from "../overview/Health";
import { type OwnSite, type Problem, slowPollMs, useStatus, withoutConsequences } from "../overview/status";
import {
  capitalize,
  formatCount,
  formatTime,
  isDenied,
  plural,
  StatusBadge,
  toneFill,
  UserText,
  visibleText,
} from "../shared";
import classes from "./app.module.css";

const messagesShownMax = 3;

function roleOf({ role, written_buckets: written, replica_buckets: replicas }: OwnSite): string {
  if (role !== "mixed") return role === "writer" ? "Writer" : "Replica";
  return `Writer of ${plural(written, "bucket")}, replica of ${formatCount(replicas)}`;
}

function Site({ site }: { site: OwnSite }) {
  return (
    <div role="group" aria-label="This site">
      <Text fw={600}>
        Site <UserText text={site.name} />
      </Text>
      <Text size="xs" c="dimmed">
        {roleOf(site)}
      </Text>
    </div>
  );
}

function describe({ severity, since, message, remedy }: Problem): string {
  return [message, remedy, `${capitalize(severity)}, since ${formatTime(Date.parse(since))}`]
    .map(visibleText)
    .join("\n");
}

function Problems({ problems }: { problems: Problem[] | undefined }) {
  if (!problems) return <StatusBadge tone="neutral">Health unknown</StatusBadge>;
  const [worst] = problems;
  if (!worst) return <StatusBadge tone="good">No problems</StatusBadge>;
  return (
    <>
      <StatusBadge tone={toneOf(worst)}>
        {plural(problems.length, "problem")}
        {worst.severity === "critical" &&
          `, ${problems.filter((each) => each.severity === "critical").length} critical`}
      </StatusBadge>
      {problems.slice(0, messagesShownMax).map((problem, index) => (
        <span
          key={index}
          className={classes.problem}
          title={describe(problem)}
          style={{ borderColor: toneFill(toneOf(problem)) }}
        >
          <UserText text={problem.message} />
        </span>
      ))}
    </>
  );
}

/** The site and the start of the health list, for the sidebar. Nothing for a user who may not read the status. */
export function StoreStatus({ onNavigate }: { onNavigate: () => void }) {
  const { data, error } = useStatus(slowPollMs);
  if (!data || isDenied(error)) return null;
  return (
    <div className={classes.store}>
      {data.site && <Site site={data.site} />}
      <Link href="/" className={classes.health} onClick={onNavigate}>
        <Problems problems={error ? undefined : withoutConsequences(data.problems)} />
      </Link>
    </div>
  );
}
