// The talks that an import would save, each with a checkbox that makes it a break.
import { maxTalks, type Talk } from "../api/talks.ts";
import { el } from "../dom.ts";
import { t } from "../i18n.ts";
import { text } from "../studio/text.ts";
import type { Draft } from "./merge.ts";
import { describeTalk, listByDay, startOf } from "./view.ts";

/** Holds the organizer's decisions about one room's breaks. */
export class BreakChoices {
  private chosenTalks: string[] = [];
  private readonly isBreak = new Map<string, boolean>();

  list(): { talk: string; isBreak: boolean }[] {
    return [...this.isBreak].map(([talk, isBreak]) => ({ talk, isBreak }));
  }

  private apply(draft: Draft): Talk[] {
    return draft.talks.map((talk) => ({
      ...talk,
      doNotRecord: isRefused(talk, draft) || (this.isBreak.get(talk.id) ?? talk.doNotRecord),
    }));
  }

  /** Follows the rows that the organizer has made talks, because an earlier import may have stored them as breaks. */
  follow(chosenTalks: string[]): void {
    for (const id of this.chosenTalks.filter((id) => !chosenTalks.includes(id))) this.isBreak.delete(id);
    for (const id of chosenTalks.filter((id) => !this.chosenTalks.includes(id))) this.isBreak.set(id, false);
    this.chosenTalks = chosenTalks;
  }

  /** Returns a heading and a list for each day. */
  draw(draft: Draft): HTMLElement[] {
    const refused = new Set(draft.talks.filter((talk) => isRefused(talk, draft)).map((talk) => talk.id));
    const talks = this.apply(draft).slice(0, maxTalks);
    return listByDay(talks, null, (talk) => (refused.has(talk.id) ? [] : [this.checkbox(talk)]));
  }

  private checkbox(talk: Talk): HTMLElement {
    const name = `${t("talkedit.break")}: ${talk.title}, ${startOf(talk)}`;
    const input = el("input", { type: "checkbox", checked: talk.doNotRecord, "aria-label": name });
    const label = el("label", { class: "check talk-break" }, input, text("span", "talkedit.break"));
    input.addEventListener("change", () => {
      this.isBreak.set(talk.id, input.checked);
      label.previousElementSibling?.replaceWith(describeTalk({ ...talk, doNotRecord: input.checked }));
    });
    return label;
  }
}

/** Reports whether a talk is unrecorded for its speaker's sake, which an import never changes. */
function isRefused(talk: Talk, { breaks }: Draft): boolean {
  return talk.doNotRecord && !breaks.includes(talk.id);
}
