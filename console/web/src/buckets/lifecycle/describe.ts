import { formatBytes, plural } from "../../shared";
import type { Rule, When } from "./rules";

function when({ days, date }: When): string {
  return date ? `on ${date}` : Number(days) === 0 ? "at once" : `after ${plural(Number(days), "day")}`;
}

function except(keep: string): string {
  return keep ? `, except the newest ${keep}` : "";
}

export function describeFilter({ prefix, tags, sizeAbove, sizeBelow }: Rule["filter"]): string[] {
  const conditions = [
    prefix && `Prefix ${prefix}`,
    ...tags.map(({ key, value }) => `Tag ${key}=${value}`),
    sizeAbove && `Larger than ${formatBytes(Number(sizeAbove))}`,
    sizeBelow && `Smaller than ${formatBytes(Number(sizeBelow))}`,
  ].filter(Boolean);
  return conditions.length > 0 ? conditions : ["All objects"];
}

export function describeActions(rule: Rule): string[] {
  const { expiration, noncurrentExpiration: old } = rule;
  return [
    ...rule.transitions.map((each) => `Move to ${each.tier} ${when(each)}`),
    (expiration.days || expiration.date) && `Expire ${when(expiration)}`,
    ...rule.noncurrentTransitions.map(
      (each) => `Move older versions to ${each.tier} ${when(each)}${except(each.keep)}`,
    ),
    (old.days || old.keep) && `Delete older versions ${when({ days: old.days, date: "" })}${except(old.keep)}`,
    expiration.markers ? "Remove delete markers that have no versions" : "",
    rule.abortDays && `Abort incomplete uploads ${when({ days: rule.abortDays, date: "" })}`,
  ].filter(Boolean);
}

/** True if the rule deletes data. */
export function deletes({ enabled, expiration, noncurrentExpiration }: Rule): boolean {
  return (
    enabled && [expiration.days, expiration.date, noncurrentExpiration.days, noncurrentExpiration.keep].some(Boolean)
  );
}
