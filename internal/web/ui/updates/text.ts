import { Failure } from "../api/call.ts";
import type { UpdateError, Updates } from "../api/updates.ts";
import { explain } from "../failure.ts";
import { t } from "../i18n.ts";
// Not loaded on demand: the file's name changes when the server is updated.
import "../words/errors.ts";
import "../words/updates.ts";

/** Sets an element's text only if it differs, so that a live region does not repeat itself. */
export function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}

export function errorText(error: unknown): string {
  const { key, args } = explain(error);
  return t(key, args);
}

export function toFailure(error: UpdateError): Failure {
  return new Failure(409, error.message, error.code, 0);
}

export function nodeName(updates: Updates, node: { name: string }): string {
  return updates.nodes.length > 1 ? node.name : t("updates.node.self");
}
