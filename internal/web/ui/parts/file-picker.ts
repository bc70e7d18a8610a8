import { worded } from "../controls.ts";
import { el } from "../dom.ts";
import { hush, say } from "../i18n.ts";
import "../words/form.ts";

/**
 * Wraps a file input in a button in the page's language, and returns the wrapper. The input stays on
 * top of it, transparent, so that the keyboard, screen readers and dropped files still reach it.
 */
export function filePicker(input: HTMLInputElement): HTMLElement {
  const button = worded("span", "form.file.choose", { class: "button", "aria-hidden": "true" });
  const names = el("span", { class: "hint", "aria-hidden": "true" });
  const picker = el("div", { class: "file-picker" }, button, names);
  input.replaceWith(picker);
  picker.append(input);

  function showNames(): void {
    hush(names);
    names.textContent = [...(input.files ?? [])].map((file) => file.name).join(", ");
    if (!names.textContent) say(names, "form.file.none");
  }
  showNames();
  input.addEventListener("change", showNames);
  // Neither a reset nor a script that clears the input after sending fires a change event.
  for (const type of ["reset", "shoal:sent"]) document.addEventListener(type, () => setTimeout(showNames));
  return picker;
}
