// Adapts the embed page to a frame with sandbox="allow-scripts", as WordPress creates it. Such a frame has an opaque
// origin, and can neither submit a form nor open a tab.
import { el } from "../dom.ts";
import { say } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import "../words/embed.ts";

/** Does nothing in an ordinary frame. Call it before the player has loaded any media. */
export function adaptToSandbox(player: Player, gate: HTMLElement): void {
  if (globalThis.origin !== "null") return;
  player.video.crossOrigin = "anonymous"; // otherwise the browser refuses caption files
  gate.addEventListener("click", submitByScript);
  player.onChange(() => replaceLoginLink(gate, player.id));
}

/** The browser drops a form's submission before its event. Enter in a field also clicks the button. */
function submitByScript(click: MouseEvent): void {
  const button = click.target;
  if (!(button instanceof HTMLButtonElement) || button.type !== "submit") return;
  click.preventDefault();
  button.form?.dispatchEvent(new Event("submit", { cancelable: true }));
}

/** The link would do nothing, so the viewer gets the URL to copy. */
function replaceLoginLink(gate: HTMLElement, id: string): void {
  const link = gate.querySelector("#gate-login");
  const advice = gate.querySelector("p");
  if (!link || !advice) return;
  say(advice, "embed.login");
  link.replaceWith(el("code", { id: "gate-url" }, `${location.origin}/w/${encodeURIComponent(id)}`));
}
