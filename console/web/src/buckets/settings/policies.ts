import { s3 } from "../../shared";
import { isUnset } from "../api/documents";
import { hasStatus } from "../api/failures";

const QUERY = { policy: "" };
const VERSION = "2012-10-17";

export interface Statement {
  Effect?: string;
  Principal?: string | { AWS?: string | string[] };
  NotPrincipal?: unknown;
  Action?: string | string[];
  NotAction?: string | string[];
  Resource?: string | string[];
  NotResource?: string | string[];
  Condition?: unknown;
}

interface Policy {
  Version?: string;
  Statement?: Statement | Statement[];
}

export type AnonymousAccess = "download" | "browse" | "upload";

/** Empty without a policy. */
export async function readPolicy(bucket: string, signal?: AbortSignal): Promise<string> {
  try {
    return await (await s3({ bucket, query: QUERY, signal })).text();
  } catch (error) {
    if (isUnset(error)) return "";
    throw error;
  }
}

/** An empty text deletes the policy. */
export async function writePolicy(bucket: string, text: string): Promise<void> {
  const isEmpty = text.trim() === "";
  try {
    await s3({ method: isEmpty ? "DELETE" : "PUT", bucket, query: QUERY, body: isEmpty ? undefined : text });
  } catch (error) {
    if (!isEmpty || !hasStatus(error, 403)) throw error;
    throw new Error("Access denied. Removing the policy needs the right s3:DeleteBucketPolicy.", { cause: error });
  }
}

export function listOf<T>(value: T | T[] | undefined): T[] {
  return value === undefined ? [] : Array.isArray(value) ? value : [value];
}

function parsePolicy(text: string): Policy {
  return text === "" ? { Version: VERSION } : (JSON.parse(text) as Policy);
}

/** The statements that allow something to callers without credentials. */
export function anonymousStatements(text: string): Statement[] {
  const namesAll = ({ Principal }: Statement) =>
    listOf(typeof Principal === "string" ? Principal : Principal?.AWS).includes("*");
  return listOf(parsePolicy(text).Statement).filter(
    (statement) => statement.Effect === "Allow" && (namesAll(statement) || statement.NotPrincipal !== undefined),
  );
}

/** Changes the statements of the stored policy, and keeps its other members. */
async function changeStatements(bucket: string, change: (statements: Statement[]) => Statement[]): Promise<void> {
  const policy = parsePolicy(await readPolicy(bucket));
  const statements = change(listOf(policy.Statement));
  await writePolicy(bucket, statements.length > 0 ? JSON.stringify({ ...policy, Statement: statements }) : "");
}

function without(statements: Statement[], removed: Statement[]): Statement[] {
  const texts = removed.map((statement) => JSON.stringify(statement));
  return statements.filter((statement) => !texts.includes(JSON.stringify(statement)));
}

export async function allowAnonymous(bucket: string, prefix: string, access: AnonymousAccess): Promise<void> {
  // A policy reads these as wildcards and variables, so they would open more than the prefix.
  if (/[*?$]/.test(prefix)) throw new Error("The prefix cannot contain *, ? or $. Edit the policy to use them.");
  const arn = `arn:aws:s3:::${bucket}`;
  const allow = (Action: string[], Resource: string): Statement => ({
    Effect: "Allow",
    Principal: "*",
    Action,
    Resource,
  });
  const actions = access === "upload" ? ["s3:PutObject", "s3:AbortMultipartUpload"] : ["s3:GetObject"];
  const added = [allow(actions, `${arn}/${prefix}*`)];
  if (access === "browse") {
    const condition = prefix !== "" && { Condition: { StringLike: { "s3:prefix": `${prefix}*` } } };
    added.push({ ...allow(["s3:ListBucket"], arn), ...condition });
  }
  await changeStatements(bucket, (statements) => [...without(statements, added), ...added]);
}

export function removeStatement(bucket: string, statement: Statement): Promise<void> {
  return changeStatements(bucket, (statements) => {
    const others = without(statements, [statement]);
    if (others.length === statements.length) throw new Error("The policy has changed. Reload the page.");
    return others;
  });
}
