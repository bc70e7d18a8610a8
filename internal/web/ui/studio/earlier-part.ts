// The question that comes before a running stream gets more viewers.
import { openDialog } from "../dialog.ts";
import { el, find } from "../dom.ts";
import "../words/studio.ts";
import { text } from "./text.ts";

type Answer = "closed" | "open";

/** Resolves to undefined if the dialog is closed without an answer. */
export function askAboutEarlierPart(): Promise<Answer | undefined> {
  const button = (value: Answer, style: string) =>
    text("button", `earlier.${value}`, { id: `earlier-${value}`, class: style, value });
  const keepClosed = button("closed", "button strong");
  const form = el(
    "form",
    { method: "dialog", class: "form" },
    text("p", "earlier.text"),
    el("div", { class: "form-actions" }, keepClosed, button("open", "button")),
  );
  openDialog("earlier-dialog", { key: "earlier.title" }, form);
  keepClosed.focus();
  const dialog = find<HTMLDialogElement>("#earlier-dialog");
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => resolve((dialog.returnValue || undefined) as Answer | undefined));
  });
}
