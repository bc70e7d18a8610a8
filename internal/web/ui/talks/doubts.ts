// The studio's questions about the talks that are in doubt.
import type { Program, Talk } from "../api/talks.ts";
import { el, refill } from "../dom.ts";
import { type Key, language, number, plural } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/talkedit.ts";
import { drawConsentGroups, type UnclearTalk } from "./consent-groups.ts";
import { nameTalk } from "./name.ts";

/** More questions than this are folded, so that they do not push the preview off the screen. */
const maxUnfolded = 3;

/** Returns a button that answers for the talks with these IDs. */
type DrawButton = (key: Key, id: string, name: string, talks: string[], refused: boolean) => HTMLElement;

export class Doubts {
  readonly element = el("div", { id: "talk-doubts", role: "status" });

  constructor(private readonly drawButton: DrawButton) {}

  show({ talks, doubts = [], revision }: Program): void {
    refill(this.element, [doubts, revision, language()], () => {
      const questions: HTMLElement[] = [];
      const unclear: UnclearTalk[] = [];
      for (const talk of talks) {
        const doubt = doubts.find((doubt) => doubt.talk === talk.id);
        if (doubt?.unclearConsent) unclear.push({ ...talk, talk: talk.id, remark: doubt.remark ?? "" });
        else if (doubt) questions.push(this.askIfSame(talk, nameTalk(doubt.refusal)));
      }
      return unclear.length > 0 ? [...questions, this.askForConsent(unclear)] : questions;
    });
  }

  /** Asks whether a talk is the one whose speaker has refused a recording. */
  private askIfSame(talk: Talk, refused: string): HTMLElement {
    return el(
      "div",
      { class: "notice form" },
      text("strong", "talkedit.doubt", {}, { talk: nameTalk(talk), refused }),
      text("span", "talkedit.doubt.hint"),
      el(
        "div",
        { class: "form-actions" },
        this.drawButton("talkedit.doubt.same", `same-${talk.id}`, talk.title, [talk.id], true),
        this.drawButton("talkedit.doubt.different", `other-${talk.id}`, talk.title, [talk.id], false),
      ),
    );
  }

  private askForConsent(unclear: UnclearTalk[]): HTMLElement {
    const list = drawConsentGroups(unclear, (talks, name) => {
      const ids = talks.map(({ talk }) => talk);
      const id = `${ids.length}-${ids[0]}`;
      return el(
        "div",
        { class: "form-actions" },
        this.drawButton("talkedit.consent.allow", `allow-${id}`, name, ids, false),
        this.drawButton("talkedit.doNotRecord", `refuse-${id}`, name, ids, true),
      );
    });
    // What the crew has unfolded stays so after an answer.
    const remarkOf = (group: Element) => group.getAttribute("data-remark");
    const unfolded = [...this.element.querySelectorAll("[data-remark][open]")].map(remarkOf);
    for (const group of list.querySelectorAll("details")) group.open = unfolded.includes(remarkOf(group));
    const open = this.element.querySelector("details")?.open ?? list.children.length <= maxUnfolded;
    const n = unclear.length;
    return el(
      "details",
      { id: "talk-consent", class: "notice", open },
      text("summary", plural("talkedit.consent.waiting", n), {}, { n: number(n) }),
      text("p", "talkedit.consent.hint"),
      list,
    );
  }
}
