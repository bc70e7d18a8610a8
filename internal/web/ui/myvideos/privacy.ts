// The dialog that chooses who can watch several videos.
import { type Privacy, privacy } from "../api/lives.ts";
import type { Video } from "../api/videos.ts";
import { fillPrivacies } from "../choices.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { number } from "../i18n.ts";
import { changeOrAsk } from "../review/ask.ts";
import { text } from "../studio/text.ts";

type Change = (video: Video) => Promise<void>;

export function askPrivacy(count: number, pauses: number, apply: (change: Change) => unknown): void {
  const select = el("select", { id: "bulk-privacy-choice" });
  fillPrivacies(select, privacy.private, false);
  const form = el(
    "form",
    { class: "form" },
    text("p", "after.selected", {}, { n: number(count) }),
    pauses > 0 && text("p", "after.privacy.pauses", { class: "notice" }, { n: number(pauses) }),
    el("div", { class: "form-row" }, text("label", "video.privacy", { for: select.id }), select),
    el("div", { class: "form-actions" }, text("button", "form.save", { type: "submit", class: "button strong" })),
  );
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    form.closest("dialog")?.close();
    apply((video) => changeOrAsk(video, { privacy: Number(select.value) as Privacy }));
  });
  openDialog("privacy-dialog", { key: "after.privacy" }, form);
}
