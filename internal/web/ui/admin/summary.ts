// The state lines of the panels in Admin and My account.
import { find } from "../dom.ts";
import { t } from "../i18n.ts";
import "../parts/panel.ts";
import "../words/summary.ts";

/** Returns the facts of a state line in the current language. Empty ones are left out. */
export type Facts = () => (string | false | undefined)[];

const lines = new Map<HTMLElement, Facts>();

function render(line: HTMLElement, facts: Facts): void {
  const text = facts().filter(Boolean).join(" · ") || t("summary.none");
  if (line.textContent !== text) line.textContent = text;
}

/** Sets the state line of the panel that selector names, or that contains what it names. */
export function summarize(selector: string, facts: Facts, isProblem = false): void {
  const panel = find(selector).closest(".setting");
  if (!panel) throw new Error(`${selector} is in no panel`);
  const line = find(".setting-state", panel);
  line.classList.toggle("bad", isProblem);
  lines.set(line, facts);
  render(line, facts);
}

document.addEventListener("shoal:language", () => {
  for (const [line, facts] of lines) render(line, facts);
});
