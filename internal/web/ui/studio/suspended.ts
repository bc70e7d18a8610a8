import { say } from "../i18n.ts";
import "../words/suspended.ts";
import type { Panel } from "./panel.ts";

/** Shows in a panel's badge that a former crew member's address was turned off. It lasts until the next poll. */
export function markSuspended(panel: Panel): void {
  const badge = panel.element.querySelector<HTMLElement>(".badge");
  if (!badge) return;
  badge.className = "badge bad";
  say(badge, "suspended.badge");
}
