// Asks about the talks that an import would save in doubt. An answer is optional.
import type { MergeRequest } from "../api/talks.ts";
import { el, refill } from "../dom.ts";
import { language } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/importreview.ts";
import { drawConsentGroups, type UnclearTalk } from "./consent-groups.ts";
import { field } from "./import-row-list.ts";

/** An answer is valid only for the talk and the remark that the organizer has seen. */
const keyOf = ({ talk, title, speakers, remark }: UnclearTalk) => JSON.stringify([talk, title, speakers, remark]);

export class ImportConsent {
  readonly element = el("div", {
    id: "import-consent",
    class: "notice import-question",
    role: "group",
    "aria-labelledby": "import-ask-consent",
    hidden: true,
  });
  private doubts: UnclearTalk[] = [];
  /** The values of the selects, by keyOf. */
  private readonly choices = new Map<string, string>();
  private readonly selects = new Map<HTMLSelectElement, UnclearTalk[]>();

  answers(): NonNullable<MergeRequest["consentAnswers"]> {
    return this.doubts.flatMap((doubt) => {
      const choice = this.choices.get(keyOf(doubt));
      return choice ? [{ talk: doubt.talk, refused: choice === "refuse" }] : [];
    });
  }

  show(doubts: UnclearTalk[]): void {
    this.doubts = doubts;
    this.element.hidden = doubts.length === 0;
    refill(this.element, [doubts, language()], () => {
      this.selects.clear();
      return [
        text("p", "importreview.ask.unclear_consent", { id: "import-ask-consent" }),
        drawConsentGroups(doubts, (talks, name) => this.drawSelect(talks, name)),
      ];
    });
    this.showChoices();
  }

  private drawSelect(talks: UnclearTalk[], name: string): HTMLElement {
    const select = el(
      "select",
      { "aria-label": name },
      text("option", "talkedit.consent.later", { value: "" }),
      text("option", "talkedit.consent.allow", { value: "allow" }),
      text("option", "talkedit.doNotRecord", { value: "refuse" }),
      text("option", "talkedit.consent.mixed", { value: "mixed", disabled: true, hidden: true }),
    );
    select.addEventListener("change", () => {
      for (const talk of talks) this.choices.set(keyOf(talk), select.value);
      this.showChoices();
    });
    this.selects.set(select, talks);
    return field(select);
  }

  private showChoices(): void {
    for (const [select, talks] of this.selects) {
      const [choice = "", ...others] = new Set(talks.map((talk) => this.choices.get(keyOf(talk)) ?? ""));
      select.value = others.length > 0 ? "mixed" : choice;
    }
  }
}
