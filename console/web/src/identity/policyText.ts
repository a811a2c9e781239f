/** The server's limit, which counts white space. */
const documentBytesMax = 20 * 1024;
const jsonTokens = /"(?:[^"\\]|\\.)*"|[{[]\s*[}\]]|[{}[\],:]|[^\s"{}[\],:]+/g;
const invisible = /[\p{Cf}\p{Zl}\p{Zp}\u007f-\u009f]/gu;

/** Works on tokens, because JSON.parse would round large numbers. */
function indent(json: string): string {
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.max(depth, 0))}`;
  const pieces = (json.match(jsonTokens) ?? []).map((token) => {
    if (token === "{" || token === "[") {
      depth++;
      return token + newLine();
    }
    if (token === "}" || token === "]") {
      depth--;
      return newLine() + token;
    }
    return token === "," ? token + newLine() : token === ":" ? ": " : token;
  });
  return pieces.join("");
}

function escapeUnits(character: string): string {
  return character.replace(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** The same policy for a reader: indented unless its author broke lines, and with invisible characters as escapes. */
export function readablePolicy(document: string): string {
  const text = (document.trim().includes("\n") ? document : indent(document)).replace(invisible, escapeUnits);
  return new TextEncoder().encode(text).length <= documentBytesMax ? text : document;
}

export function policyOf(...statements: object[]): string {
  return JSON.stringify({ Version: "2012-10-17", Statement: statements }, null, 2);
}

export const examplePolicy = policyOf({
  Effect: "Allow",
  Action: ["s3:ListBucket", "s3:GetObject"],
  Resource: ["arn:aws:s3:::BUCKET", "arn:aws:s3:::BUCKET/*"],
});
