import { words } from "../buttons.ts";
import { el } from "../dom.ts";
import "../words/admin.ts";

/** Folds away an error in the server's own words, which are English. */
export function technicalDetails(text: string): HTMLElement {
  return el("details", { class: "hint technical" }, words("summary", "admin.details"), el("p", { lang: "en" }, text));
}
