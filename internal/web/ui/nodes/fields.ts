// What the forms for joining and adding a node share.
import { Failure } from "../api/call.ts";
import { explain } from "../failure.ts";
import { field, Mistake } from "../form.ts";
import "../words/join.ts";

const messages = { token: "join.token.invalid", code: "join.code.invalid", address: "join.address.invalid" } as const;

/** The fields that errors are about, by their codes. */
const culprits: Record<string, string> = {
  token_expired: "token",
  token_unknown: "token",
  token_used: "token",
  pairing_failed: "code",
  node_unreachable: "address",
  other_cluster: "address",
};

/** Rethrows an error, as a Mistake if the node has rejected one of the form's fields. */
export function blameField(form: HTMLFormElement, error: unknown): never {
  for (const [name, key] of Object.entries(messages)) {
    if (error instanceof Failure && error.fields.includes(name)) throw new Mistake(field(form, name), key);
  }
  const culprit = error instanceof Failure && form.elements.namedItem(culprits[error.code] ?? "");
  throw culprit instanceof HTMLElement ? new Mistake(culprit, explain(error).key) : error;
}
