// Asks the crew for the press that the program calls for, in the studio and on All rooms. The server decides which.
import { setBreak } from "../api/events.ts";
import { getPrompt, type Program, type Prompt, startTalk } from "../api/talks.ts";
import { button, outcome } from "../buttons.ts";
import { el, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { hush, type Key, language, remember, remembered, t, time } from "../i18n.ts";
import { remindInTab, whileHidden } from "../studio/tab-title.ts";
import { text } from "../studio/text.ts";
import "../words/prompt.ts";

// All in ms.
const putOffTime = 5 * 60_000;
const urgentPutOffTime = 2 * 60_000;
const wholeBreak = 3 * 3_600_000;
/** A second click must not answer a prompt that has taken the place of the first. */
const doubleClickTime = 1000;

/** A prompt that becomes more urgent is a new one. */
const identify = ({ action, urgency, talk }: Prompt) => [action, urgency, talk.id, talk.start].join(" ");

function headingOf({ action, urgency, talk, start }: Prompt): Key {
  if (action === "break") return talk.title ? "prompt.break" : "prompt.gap";
  if (talk.doNotRecord) return "prompt.refused";
  if (start === null) return "prompt.hidden";
  return urgency === "low" ? "prompt.late" : "prompt.talk";
}

function answerOf({ action, start }: Prompt): Key {
  if (action !== "resume") return `prompt.answer.${action}`;
  return start === null ? "prompt.answer.return" : "prompt.answer.resume";
}

function detailsOf({ action, urgency, talk, skipped, expected }: Prompt): HTMLElement[] {
  const lines: HTMLElement[] = [];
  const add = (key: Key, args = {}) => lines.push(text("span", key, {}, args));
  if (urgency === "low") add("prompt.expected", { time: time(new Date(expected)) });
  if (action === "break") add("prompt.microphones");
  else if (talk.doNotRecord) add("prompt.refused.hint");
  if (action === "resume") add("prompt.paused");
  if (skipped) {
    const mayBeRecorded = skipped.doNotRecord && urgency === "high";
    add(mayBeRecorded ? "prompt.skipped.refused" : "prompt.skipped", { title: skipped.title });
  }
  return lines;
}

export class TalkPrompt {
  private readonly message = el("div", { class: "talk-prompt-text", role: "status" });
  private readonly actions = el("div", { class: "talk-prompt-actions" });
  private readonly result = outcome();
  /** It is never hidden, so that screen readers announce a prompt when it appears. */
  readonly root = el("div", { class: "talk-prompt" }, this.message, this.actions, this.result);
  private readonly putOffKey: string;
  private prompt: Prompt | null = null;
  private roomName = "";
  private hasProgram = false;
  private requests = 0;
  private nextAnswer = 0;

  /**
   * @param onStart receives the program after this prompt has started or finished a talk
   * @param moveFocus is called before the button with the focus is removed
   */
  constructor(
    private readonly uuid: string,
    private readonly onStart: (program: Program) => void,
    private readonly moveFocus: () => void,
  ) {
    this.putOffKey = `shoal.prompt.${uuid}`;
    whileHidden(() => this.poll());
  }

  /** @param roomName is needed on a page with several rooms */
  refresh(hasProgram: boolean, roomName = ""): Promise<void> {
    this.hasProgram = hasProgram;
    this.roomName = roomName;
    return this.poll();
  }

  private async poll(): Promise<void> {
    const request = ++this.requests;
    const reply = this.hasProgram ? await getPrompt(this.uuid).catch(reportOutage) : undefined;
    if (request !== this.requests) return;
    this.prompt = reply?.prompt ?? null;
    this.draw();
  }

  private async answer({ action, start, until }: Prompt): Promise<void> {
    if (performance.now() < this.nextAnswer) return;
    this.nextAnswer = performance.now() + doubleClickTime;
    // The talk comes first, so that no moment of an unrecorded one is recorded after a break.
    if (start !== null) this.onStart(await startTalk(this.uuid, start));
    if (action === "resume") await setBreak(this.uuid, undefined);
    if (action === "break") await setBreak(this.uuid, until ? t("prompt.back", { time: time(new Date(until)) }) : "");
    await this.poll();
  }

  /** It applies to all pages of this browser, so that nobody silences a prompt for the rest of the crew. */
  private async putOff(prompt: Prompt, duration: number): Promise<void> {
    remember(this.putOffKey, `${Date.now() + duration} ${identify(prompt)}`);
    this.draw();
  }

  private isPutOff(prompt: Prompt): boolean {
    const [until, ...which] = (remembered(this.putOffKey) ?? "").split(" ");
    return which.join(" ") === identify(prompt) && Date.now() < Number(until);
  }

  private buttons(shown: Prompt): HTMLElement[] {
    // The buttons outlast a poll, which can change the times.
    const latest = () => this.prompt ?? shown;
    const make = (key: Key, kind: string, press: () => Promise<void>) => {
      const node = button(key, `slim ${kind}`, this.result, press);
      if (this.roomName) node.setAttribute("aria-label", `${t(key)}: ${this.roomName}`);
      return node;
    };
    const delay = shown.urgency === "high" ? urgentPutOffTime : putOffTime;
    const all = [
      make(answerOf(shown), "strong prompt-answer", () => this.answer(latest())),
      make("prompt.later", "prompt-later", () => this.putOff(shown, delay)),
    ];
    // While a talk is running, it must still be finished.
    if (shown.action === "break" && shown.start === null)
      all.push(make("prompt.stay", "prompt-stay", () => this.putOff(shown, wholeBreak)));
    return all;
  }

  private draw(): void {
    const prompt = this.prompt && !this.isPutOff(this.prompt) ? this.prompt : null;
    const heading = prompt
      ? t(headingOf(prompt), { title: prompt.talk.title, time: time(new Date(prompt.talk.start)) })
      : "";
    const details = prompt ? detailsOf(prompt) : [];
    const room = this.roomName && `${this.roomName}: `;
    const isPressing = !!prompt && prompt.urgency !== "low";
    remindInTab(this.uuid, isPressing ? room + heading : "", prompt?.urgency === "high");
    this.root.setAttribute("data-urgency", prompt?.urgency ?? "");
    refill(this.message, [heading, details.map((line) => line.textContent)], () =>
      prompt ? [el("span", { class: "unseen" }, room), el("strong", {}, heading), ...details] : [],
    );
    refill(this.actions, [prompt && identify(prompt), prompt?.start, room, language()], () => {
      if (this.actions.contains(document.activeElement)) this.moveFocus();
      if (!prompt) hush(this.result);
      return prompt ? this.buttons(prompt) : [];
    });
  }
}
