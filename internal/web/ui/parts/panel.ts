// A panel shows a setting's state in one line, and opens to change it. Among the panels in one
// element of the class "settings", only one is open, so a page shows one Save button at a time.
import { worded } from "../controls.ts";
import { el, find } from "../dom.ts";
import type { Key } from "../i18n.ts";
import "../words/form.ts";
import { reveal } from "./reveal.ts";

export interface SettingPanel {
  element: HTMLDetailsElement;
  /** The line that describes the saved value. */
  state: HTMLElement;
}

/** Creates a closed panel. Its title is a text's key, or an element with a name. */
export function panel(id: string, title: Key | HTMLElement, ...content: Node[]): SettingPanel {
  const state = el("span", { class: "setting-state" });
  const summary = el("summary", {}, typeof title === "string" ? worded("span", title) : title, state);
  const body = el("div", { class: "setting-body" }, ...content);
  return { element: el("details", { class: "setting", id }, summary, body), state };
}

/** Returns the state line of a panel in the page's HTML. */
export function panelState(selector: string): HTMLElement {
  return find(`${selector} > summary > .setting-state`);
}

/** Creates the collapsed section for expert fields. */
export function more(...content: Node[]): HTMLDetailsElement {
  return el("details", { class: "more" }, worded("summary", "form.more"), el("div", { class: "form" }, ...content));
}

function closeOtherPanels(target: Node): void {
  if (!(target instanceof HTMLElement) || !target.matches(".setting[open]")) return;
  for (const other of target.closest(".settings")?.querySelectorAll<HTMLDetailsElement>(".setting[open]") ?? []) {
    if (!other.contains(target) && !target.contains(other)) other.open = false;
  }
  // Closing a tall panel can move this one above the screen.
  if (target.getBoundingClientRect().top < 0) target.scrollIntoView();
}

const awaitingFragment = new MutationObserver(showFragment);

/** Opens the panel that the URL's fragment names, as soon as the page has loaded it. */
function showFragment(): void {
  awaitingFragment.disconnect();
  if (!location.hash) return;
  const target = document.getElementById(location.hash.slice(1));
  if (!target || target.closest("[hidden]")) {
    awaitingFragment.observe(document.body, { subtree: true, childList: true, attributeFilter: ["hidden"] });
    return;
  }
  if (!target.closest("details")) return;
  reveal(target);
  target.scrollIntoView({ block: "nearest" });
}

// A busy browser delays toggle events, so that of one panel could close a panel that was opened later.
new MutationObserver((changes) => {
  for (const { target } of changes.reverse()) closeOtherPanels(target);
}).observe(document.body, { subtree: true, attributeFilter: ["open"] });
addEventListener("hashchange", showFragment);
showFragment();
