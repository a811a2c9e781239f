const TOKEN = /"(?:[^"\\]|\\.)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/gs;
const INDENT_MAX = 32;

/** Indents JSON without parsing its values, so that 64-bit numbers keep their digits and a cut text still works. */
export function indentJson(text: string): string {
  let depth = 0;
  let result = "";
  let afterValue = false;
  const lineBreak = () => `\n${"  ".repeat(Math.min(Math.max(depth, 0), INDENT_MAX))}`;
  for (const [token] of text.matchAll(TOKEN)) {
    if (token === "}" || token === "]") {
      depth--;
      result += lineBreak() + token;
    } else if (token === "," || token === ":") {
      result += token + (token === "," ? lineBreak() : " ");
    } else {
      // Files with one document on each line have nothing between two values.
      result += (afterValue ? lineBreak() : "") + token;
      if (token === "{" || token === "[") {
        depth++;
        result += lineBreak();
      }
    }
    afterValue = !/^[{[,:]$/.test(token);
  }
  return result;
}
