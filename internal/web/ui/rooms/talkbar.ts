// A room's current talk on the monitor, with the button that starts the next one.
import { getCrewCurrentTalk, type Program, startTalk } from "../api/talks.ts";
import { el, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { language, say, t } from "../i18n.ts";
import { text } from "../studio/text.ts";
import { TalkPrompt } from "../talks/prompt.ts";
import { describeTalk, nowAndNext, withBreaks } from "../talks/view.ts";
import "../words/talkedit.ts";

// Both in ms.
const idleInterval = 15_000; // without a program
const doubleClickTime = 1000;

export class TalkBar {
  private readonly talks = el("dl", { class: "talk-current" });
  private readonly button = el("button", { type: "button", class: "button slim next-talk" });
  private readonly failure = el("div", { class: "notice", role: "alert", hidden: true });
  private readonly practice = text("p", "talkedit.practice", { class: "hint talk-practice", hidden: true });
  readonly root = el("div", { class: "monitor-talks", hidden: true }, this.talks, this.button, this.failure);
  private readonly prompt: TalkPrompt;
  private roomName = "";
  /** The ID of the talk that the button starts, or "" to finish the last one. */
  private next = "";
  private changes = 0;
  private nextPoll = 0;
  private nextStart = 0;

  /** @param moveFocus is called before a button with the focus is removed */
  constructor(
    private readonly uuid: string,
    moveFocus: () => void,
  ) {
    const onStart = (program: Program) => {
      this.nextStart = performance.now() + doubleClickTime; // Next talk moves into the prompt's place
      this.showChanged(program);
    };
    this.prompt = new TalkPrompt(uuid, onStart, moveFocus);
    this.root.prepend(this.prompt.root);
    this.failure.before(this.practice);
    this.button.addEventListener("click", () => void this.advance());
  }

  async refresh(roomName: string): Promise<void> {
    this.roomName = roomName;
    if (performance.now() < this.nextPoll) return;
    this.nextPoll = Infinity;
    const { changes } = this;
    const current = await getCrewCurrentTalk(this.uuid).catch(reportOutage);
    if (current && changes === this.changes) {
      this.root.hidden = current.count === 0;
      this.draw(current);
    }
    await this.prompt.refresh(!this.root.hidden, roomName);
    this.nextPoll = current?.count === 0 ? performance.now() + idleInterval : 0;
  }

  /** Ignores the second half of a double click, which would skip a talk. */
  private async advance(): Promise<void> {
    if (performance.now() < this.nextStart) return;
    this.nextStart = performance.now() + doubleClickTime;
    showFailure(this.failure, undefined);
    try {
      this.showChanged(await startTalk(this.uuid, this.next, this.next));
      await this.prompt.refresh(true, this.roomName);
    } catch (error) {
      showFailure(this.failure, error);
    }
  }

  private showChanged(program: Program): void {
    this.changes++;
    this.draw(withBreaks(program));
  }

  private draw({ now, next, practice }: Pick<Program, "now" | "next" | "practice">): void {
    this.practice.hidden = !(practice && now);
    this.next = next?.id ?? "";
    refill(this.talks, [now, next, language()], () =>
      nowAndNext(now ? describeTalk(now) : text("span", "talkedit.none"), next),
    );
    const action = next ? "talkedit.next" : "talkedit.finish";
    say(this.button, action);
    this.button.setAttribute("aria-label", `${t(action)}: ${this.roomName}`);
    this.button.hidden = !now && !next;
  }
}
