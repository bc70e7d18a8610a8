import { find } from "../dom.ts";
import { type Key, say } from "../i18n.ts";
import { Refusal } from "./api.ts";

const explanations: Record<number, Key> = { 403: "tour.locked", 409: "tour.majority" };

/** Explains why a request to the demo failed. */
export function showProblem(error: unknown): void {
  const explanation = error instanceof Refusal ? explanations[error.status] : undefined;
  say(find("#problem"), explanation ?? "failure.offline");
  find("#problem").hidden = false;
}
