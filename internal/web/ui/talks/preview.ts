// The talks that an import would save, each with a checkbox that makes it a break.
import { maxTalks, type Talk } from "../api/talks.ts";
import { el } from "../dom.ts";
import { t } from "../i18n.ts";
import { text } from "../studio/text.ts";
import type { Draft } from "./merge.ts";
import { listByDay, startOf } from "./view.ts";

/** Holds the organizer's decisions about one room's breaks. */
export class BreakChoices {
  /** The IDs of the rows' talks that the organizer has made talks. An earlier import may have stored them as breaks. */
  private chosenTalks: string[] = [];
  /** The checkboxes that the organizer has changed, by the ID in the merged program. */
  private readonly isBreak = new Map<string, boolean>();
  /** The talks that have a checkbox, by their ID in the file. A stored talk may have another ID. */
  private readonly shown = new Map<string, Talk>();

  list(): { talk: string; isBreak: boolean }[] {
    const all = new Map([...this.chosenTalks.map((id) => [id, false] as const), ...this.isBreak]);
    return [...all].map(([talk, isBreak]) => ({ talk, isBreak }));
  }

  follow(chosenTalks: string[]): void {
    this.chosenTalks = chosenTalks;
  }

  /** Returns the state of the checkbox for one of the file's talks, if this room has one. */
  isChecked(id: string): boolean | undefined {
    const talk = this.shown.get(id);
    return talk && (this.isBreak.get(talk.id) ?? talk.doNotRecord);
  }

  /** Drops the decision about one of the file's talks, because a choice for its row replaces it. */
  forget(id: string): void {
    this.isBreak.delete(this.shown.get(id)?.id ?? id);
    this.shown.delete(id);
  }

  /** Shows a room of the file, or what merging has made of it. The target gets a change event, as from a checkbox. */
  draw(target: HTMLElement, file: Draft, merged: Draft = file): void {
    const refused = new Set(merged.talks.filter((talk) => isRefused(talk, merged)).map((talk) => talk.id));
    const talks = merged.talks.slice(0, maxTalks).map((talk) => ({
      ...talk,
      doNotRecord: refused.has(talk.id) || (this.isBreak.get(talk.id) ?? talk.doNotRecord),
    }));
    this.shown.clear();
    for (const talk of talks.filter(({ id }) => !refused.has(id))) {
      const original = file.talks.find(({ title, start }) => title === talk.title && start === talk.start);
      if (original) this.shown.set(original.id, talk);
    }
    // A break is saved privately, so only a refused talk is labeled as not recorded.
    const boxes = new Map(talks.filter(({ id }) => !refused.has(id)).map((talk) => [talk.id, this.checkbox(talk)]));
    const labeled = talks.map((talk) => ({ ...talk, doNotRecord: refused.has(talk.id) }));
    target.replaceChildren(...listByDay(labeled, null, ({ id }) => [boxes.get(id) ?? []].flat()));
    target.dispatchEvent(new Event("change", { bubbles: true }));
  }

  private checkbox(talk: Talk): HTMLElement {
    const name = `${t("talkedit.break")}: ${talk.title}, ${startOf(talk)}`;
    const input = el("input", { type: "checkbox", checked: talk.doNotRecord, "aria-label": name });
    input.addEventListener("change", () => this.isBreak.set(talk.id, input.checked));
    return el("label", { class: "check talk-break" }, input, text("span", "talkedit.break"));
  }
}

/** Reports whether a talk is unrecorded for its speaker's sake, which an import never changes. */
function isRefused(talk: Talk, { breaks }: Draft): boolean {
  return talk.doNotRecord && !breaks.includes(talk.id);
}
