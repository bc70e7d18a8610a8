// Publishes the private replays of talks in one step.
import { type Privacy, privacy } from "../api/lives.ts";
import type { Part } from "../api/timeline.ts";
import { PrivacyChoice } from "../choices.ts";
import { button } from "../controls.ts";
import { openDialog } from "../dialog.ts";
import { el, find } from "../dom.ts";
import { reportFailure } from "../failure-notice.ts";
import { Mistake, onSubmit } from "../form.ts";
import { count, type Key } from "../i18n.ts";
import { changeOrAsk } from "../review/ask.ts";
import { text } from "../studio/text.ts";
import type { Draft } from "./draft.ts";

export class Publisher {
  private readonly button = find("#publish");

  /** @param refresh shows the stored timeline again */
  constructor(
    private readonly draft: Draft,
    private readonly refresh: () => Promise<void>,
  ) {
    this.button.addEventListener("click", () => this.open());
  }

  draw(): void {
    const { length } = this.publishable();
    this.button.hidden = length === 0 || this.draft.isEdited || this.draft.isApplying;
    this.button.classList.toggle("strong", this.draft.changes.length === 0);
    count(this.button, "timeline.publish", length);
  }

  /** Leaves out the parts that the proposal would change, which may hold more than their talk. */
  private publishable(): Part[] {
    const { draft } = this;
    return draft.pieces.flatMap((piece) => draft.partOf(piece) ?? []).filter((part) => part.publishable);
  }

  private open(): void {
    const form = createForm();
    const boxes = this.publishable().map((part) => {
      const box = el("input", { id: `publish-${part.video}`, type: "checkbox", value: part.video, checked: true });
      const label = el("label", { for: box.id, dir: "auto" }, part.title);
      find("fieldset", form).append(el("div", { class: "check" }, box, label));
      return box;
    });
    const usual = this.draft.timeline.privacy as Privacy;
    const who = new PrivacyChoice(form, usual === privacy.private ? privacy.unlisted : usual, false);
    find(`option[value="${privacy.private}"]`, form).remove();
    onSubmit(form, { transient: true, send: () => this.publish(form, boxes, who) });
    openDialog("publish-dialog", { key: "timeline.publish.title" }, form);
  }

  /** Stops at the first failure. Another try continues with the talks that are left. */
  private async publish(form: HTMLFormElement, boxes: HTMLInputElement[], who: PrivacyChoice): Promise<void> {
    const chosen = boxes.filter((box) => box.checked && !box.disabled);
    if (chosen.length === 0) throw new Mistake(boxes[0] ?? form, "timeline.publish.none");
    const videoPasswords = who.typed();
    const change = { privacy: who.value, ...(videoPasswords && { videoPasswords }) };
    try {
      for (const box of chosen) {
        await changeOrAsk({ uuid: box.value, name: box.labels?.[0]?.textContent ?? "" }, change);
        box.disabled = true;
      }
    } finally {
      await this.refresh().catch(reportFailure);
    }
    form.closest("dialog")?.close();
    const outcome = find("#apply-outcome");
    count(outcome, "timeline.published", boxes.filter((box) => box.disabled).length);
    outcome.className = "outcome good";
    outcome.focus();
  }
}

function createForm(): HTMLFormElement {
  const row = (key: Key, control: HTMLElement) => {
    control.setAttribute("aria-describedby", `${control.id}-hint`);
    const hint = el("p", { id: `${control.id}-hint`, class: "hint" });
    return el("div", { class: "form-row" }, text("label", key, { for: control.id }), control, hint);
  };
  return el(
    "form",
    { id: "publish-form", class: "form" },
    el("fieldset", { class: "choices" }, text("legend", "timeline.publish.talks")),
    row("video.privacy", el("select", { id: "publish-privacy", name: "privacy" })),
    row("video.passwords", el("textarea", { id: "publish-passwords", name: "passwords", autocomplete: "off" })),
    el("div", { class: "form-actions" }, button("timeline.publish.confirm", "publish-confirm", "submit")),
  );
}
