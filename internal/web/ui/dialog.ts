// A dialog that is made when it is opened, and gone when it is closed: by its cross, by Escape, or by a click beside it.
import { el } from "./dom.ts";
import { label, say, type Args, type Key } from "./i18n.ts";
import { icon } from "./icons.ts";
import { hasUnsaved } from "./parts/unsaved.ts";
import "./words/site.ts";

export function openDialog(id: string, title: { key: Key; args?: Args }, ...content: Node[]): void {
  const shut = el("button", { type: "button", class: "control close" }, icon("close"));
  label(shut, "qr.close");
  const heading = el("h2", { id: `${id}-heading` });
  say(heading, title.key, title.args);
  const dialog = el("dialog", { id, "aria-labelledby": heading.id }, el("div", { class: "panel-head" }, heading, shut), ...content);
  shut.addEventListener("click", () => dialog.close());
  dialog.addEventListener("click", (e) => {
    if (e.target === dialog && !hasUnsaved(dialog)) dialog.close(); // a stray click beside it discards nothing
  });
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}
