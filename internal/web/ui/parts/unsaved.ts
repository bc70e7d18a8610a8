// The page's unsaved changes. Leaving the page with any asks first, and a closed panel with some says so.
// onSubmit registers every form. An editor that is not a form calls trackUnsaved.
import { el } from "../dom.ts";
import { say, t } from "../i18n.ts";
import "../words/form.ts";

export interface Unsaved {
  /** Where the changes are. They no longer count once it is removed or hidden, except on another tab. */
  element: HTMLElement;
  hasChanges: () => boolean;
}

const tracked = new Set<Unsaved>();
let isDiscarded = false;

/** Makes the page ask before it is left while hasChanges is true. Call showUnsaved if that changes without user input. */
export function trackUnsaved(unsaved: Unsaved): void {
  if (tracked.size === 0) listen();
  tracked.add(unsaved);
}

/** Lets the page be left without a question, for example after its subject was deleted. */
export function discardUnsaved(): void {
  isDiscarded = true;
}

/** Returns the elements with unsaved changes. */
function unsavedElements(): HTMLElement[] {
  const isOffered = (element: HTMLElement) =>
    element.isConnected && !element.closest("dialog:not([open]), [hidden]:not([role=tabpanel])");
  return [...tracked].filter((part) => isOffered(part.element) && part.hasChanges()).map((part) => part.element);
}

/** Reports whether a part of the page has unsaved changes. */
export function hasUnsaved(within: Element): boolean {
  return unsavedElements().some((element) => within.contains(element));
}

/** Returns the title of an element's panel or section, or else its first label. */
function titleOf(element: HTMLElement): string {
  const title =
    element.closest(".setting")?.querySelector("summary > :first-child") ??
    element.closest("section, dialog")?.querySelector("h2, h3") ??
    element.querySelector("label");
  return title?.textContent?.trim() ?? "";
}

/**
 * Creates the line that follows "Saved.", and names the page's other unsaved changes. It stays
 * up to date until it is removed.
 */
export function unsavedNote(): HTMLElement {
  return el("p", { class: "unsaved-note", role: "status" });
}

/** Updates the panels' badges and the notes. */
export function showUnsaved(): void {
  const elements = unsavedElements();
  const summaries = new Set(elements.map((element) => element.closest(".setting")?.querySelector("summary")));
  for (const badge of document.querySelectorAll(".unsaved-badge")) {
    const isCurrent = summaries.delete(badge.parentElement);
    if (!isCurrent) badge.remove();
  }
  for (const summary of summaries) {
    const badge = el("span", { class: "badge warn unsaved-badge" });
    say(badge, "form.unsaved");
    summary?.firstElementChild?.after(badge);
  }
  const names = [...new Set(elements.map(titleOf))].filter(Boolean).join(", ");
  const text = elements.length === 0 ? "" : t(names ? "form.unsaved.named" : "form.unsaved.others", { names });
  for (const note of document.querySelectorAll(".unsaved-note")) {
    if (note.textContent !== text) note.textContent = text;
  }
}

function shouldAsk(): boolean {
  return !isDiscarded && unsavedElements().length > 0;
}

/** Safari on iPhones and iPads ignores beforeunload, so there the page asks when a link is followed. */
function askAtLink(event: MouseEvent): void {
  const link = event.target instanceof Element ? event.target.closest("a[href]") : null;
  if (!(link instanceof HTMLAnchorElement) || event.defaultPrevented) return;
  const isSamePage = link.hash !== "" && link.href.split("#")[0] === location.href.split("#")[0];
  if (isSamePage || link.target !== "" || link.hasAttribute("download")) return;
  if (shouldAsk() && !confirm(t("form.unsaved.leave"))) event.preventDefault();
}

function listen(): void {
  addEventListener("beforeunload", (event) => {
    if (!shouldAsk()) return;
    event.preventDefault();
    event.returnValue = true; // Chrome before 119 needs it
  });
  if (/iPhone|iPad|Macintosh/.test(navigator.userAgent) && navigator.maxTouchPoints > 1)
    addEventListener("click", askAtLink);
  for (const type of ["input", "change", "click"]) addEventListener(type, showUnsaved);
  document.addEventListener("shoal:language", () => setTimeout(showUnsaved));
}
