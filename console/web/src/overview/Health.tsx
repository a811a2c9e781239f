import { Stack, Text } from "@mantine/core";

import { capitalize, ManualLink, Notice, plural, Time, UserText } from "../shared";
import type { Advice, Problem } from "./status";

const problemsShownMax = 5;

export function toneOf({ severity }: Problem) {
  return severity === "critical" ? "bad" : "warning";
}

function CodeLink({ code }: { code: string }) {
  return (
    <ManualLink page="operations/health.md" section={code}>
      <UserText text={code} mono />
    </ManualLink>
  );
}

function ProblemNotice({ problem }: { problem: Problem }) {
  const { severity, code, since, message, remedy } = problem;
  return (
    <Notice tone={toneOf(problem)} title={<UserText text={message} />}>
      <UserText text={remedy} />
      <Text size="xs" mt={2}>
        {capitalize(severity)}, since <Time ms={Date.parse(since)} /> · <CodeLink code={code} />
      </Text>
    </Notice>
  );
}

export function ProblemList({ problems }: { problems: Problem[] }) {
  return problems.map((problem, index) => <ProblemNotice key={index} problem={problem} />);
}

/** The server's health list. */
export function Health({ problems }: { problems: Problem[] | undefined }) {
  const rest = problems?.slice(problemsShownMax) ?? [];
  return (
    <Stack component="section" aria-label="Health" gap="xs">
      {!problems && <Notice tone="neutral" title="The node that responded is too old to report its health." />}
      {problems?.length === 0 && <Notice tone="good" title="No problems found." />}
      <ProblemList problems={problems?.slice(0, problemsShownMax) ?? []} />
      {rest.length > 0 && (
        <details>
          <summary style={{ cursor: "pointer", padding: "4px 0" }}>{plural(rest.length, "more problem")}</summary>
          <Stack gap="xs">
            <ProblemList problems={rest} />
          </Stack>
        </details>
      )}
    </Stack>
  );
}

export function Notices({ notices }: { notices: Advice[] | undefined }) {
  if (!notices?.length) return null;
  return (
    <Stack component="section" aria-label="Notices" gap="xs">
      {notices.map(({ code, message, remedy }) => (
        <Notice key={code} tone="info" title={<UserText text={message} />}>
          <UserText text={remedy} />
          <Text size="xs" mt={2}>
            Notice · <CodeLink code={code} />
          </Text>
        </Notice>
      ))}
    </Stack>
  );
}
