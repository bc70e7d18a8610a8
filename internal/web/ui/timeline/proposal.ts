// The notices above the timeline: what Shoal proposes, and the Do not record talks that were recorded.
import { el, find, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { count, language, time } from "../i18n.ts";
import { text } from "../studio/text.ts";
import type { Draft } from "./draft.ts";
import { kindOf } from "./labels.ts";

const day = 86_400_000;

export class ProposalNotice {
  private readonly start = find<HTMLInputElement>("#proposal-start");

  /** @param propose loads the proposal for talks that are later than planned by so many ms */
  constructor(
    private readonly draft: Draft,
    propose: (shift: number) => Promise<void>,
  ) {
    find("#proposal-toggle").addEventListener("click", () => draft.reset(!draft.showsProposal));
    this.start.addEventListener("change", () => {
      const shift = this.chosenShift();
      if (shift === undefined) return;
      showFailure(find("#failure"), undefined);
      propose(shift).catch((error) => showFailure(find("#failure"), error));
    });
  }

  draw(): void {
    const { draft } = this;
    const { proposal } = draft.timeline;
    find("#proposal").hidden = !proposal || draft.isApplying;
    this.drawRefusals();
    if (!proposal) return;
    const talks = proposal.parts.filter(({ talk = "" }) => kindOf(draft, { start: 0, end: 0, talk }) === "talk");
    count(find("#proposal-heading"), "timeline.proposal", new Set(talks.map((part) => part.talk)).size);
    find("#proposal-clock").hidden = proposal.basis !== "start";
    // Both controls would drop the owner's changes.
    const toggle = find<HTMLButtonElement>("#proposal-toggle");
    toggle.disabled = draft.isEdited;
    toggle.replaceChildren(text("span", draft.showsProposal ? "timeline.proposal.hide" : "timeline.proposal.show"));
    this.start.disabled = draft.isEdited || !draft.showsProposal;
    const first = this.firstStart();
    if (first && document.activeElement !== this.start) this.start.value = first.toTimeString().slice(0, 5);
  }

  /** Returns when the proposal takes its first talk to have begun. */
  private firstStart(): Date | undefined {
    const { proposal } = this.draft.timeline;
    const talks = proposal?.parts.map((part) => this.draft.talkOf(part.talk ?? ""));
    const first = talks?.find((talk) => talk && !talk.break);
    return proposal && first ? new Date(Date.parse(first.start) + proposal.shift) : undefined;
  }

  private chosenShift(): number | undefined {
    const first = this.firstStart();
    const [hours, minutes] = this.start.value.split(":").map(Number);
    if (!first || hours === undefined || minutes === undefined) return undefined;
    const by = new Date(first).setHours(hours, minutes, 0, 0) - first.getTime();
    const nearest = by - Math.round(by / day) * day; // 00:10 follows 23:50
    return (this.draft.timeline.proposal?.shift ?? 0) + nearest;
  }

  private drawRefusals(): void {
    const { parts, proposal, talks } = this.draft.timeline;
    const ids = new Set([...(proposal?.unrecorded ?? []), ...parts.flatMap((part) => part.unrecorded)]);
    const missed = talks.filter((talk) => ids.has(talk.id) && !talk.started);
    refill(find("#refusals"), [missed, language()], () =>
      missed.map((talk) =>
        el(
          "div",
          { class: "notice refusal" },
          text("p", "timeline.refused.missed", {}, { title: talk.title, time: time(new Date(talk.start)) }),
        ),
      ),
    );
  }
}
