// Reduces the results of a stream's checks to one state for each promise. It does not touch the page.
import type { Reply } from "../api/types.ts";

export type Result = Reply<"listChecks">["checks"][number];

/** From the best to the worst. */
const states = ["idle", "good", "dismissed", "checking", "unknown", "warning", "failed"] as const;

export type PromiseState = (typeof states)[number];

/** The checks that lead the strip. The others follow by name, so that a chip keeps its place. */
const leading = ["source", "recording", "internet"];

export function stateOf(result: Result): PromiseState {
  if (result.dismissed) return "dismissed";
  if (result.state === "good") return result.idle ? "idle" : "good";
  if (result.state === "bad") return result.warning ? "warning" : "failed";
  return result.reason ? "unknown" : "checking";
}

export function promiseKey({ check, item = "" }: Result): string {
  return `${check}/${item}`;
}

/** Returns the worst result of each check and item, in the order of the strip. */
export function worstResults(results: Result[]): Result[] {
  const severity = (result: Result) => states.indexOf(stateOf(result));
  const worst = new Map<string, Result>();
  for (const result of results) {
    const other = worst.get(promiseKey(result));
    if (!other || severity(result) > severity(other)) worst.set(promiseKey(result), result);
  }
  const rank = ({ check }: Result) => (leading.includes(check) ? leading.indexOf(check) : leading.length);
  return [...worst.values()].sort((a, b) => rank(a) - rank(b) || promiseKey(a).localeCompare(promiseKey(b)));
}

/** Returns what is left of a result once it is too old to be trusted. */
export function outdated({ check, item = "", label = "", subject, name }: Result): Result {
  return { check, item, label, subject, name, state: "unknown", reason: "unchecked", quiet: true, seconds: 0 };
}

export function hasProblem(result: Result): result is Result & { reason: string } {
  return !!result.reason && !result.dismissed;
}
