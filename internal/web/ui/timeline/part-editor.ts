// The controls for the selected piece: its talk, the cut at its start, Split and Join.
import { path } from "../api/call.ts";
import type { PlannedTalk } from "../api/timeline.ts";
import { el, find, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { hush, type Key, language, number, say, t, time } from "../i18n.ts";
import type { Draft } from "./draft.ts";
import { cutPoints } from "./keyframes.ts";
import { kindOf, secondOf, titleOf } from "./labels.ts";
import { contains, type Period } from "./periods.ts";
import { closestPoint, join, moveCut, type Piece, pointToward, setTalk, split } from "./pieces.ts";
import type { ClockPlayer } from "./player.ts";

const minute = 60_000;
/** In ms. A step of 1 reaches the next keyframe. */
const keySteps: Record<string, number> = {
  ArrowLeft: -1,
  ArrowDown: -1,
  ArrowRight: 1,
  ArrowUp: 1,
  PageDown: -minute,
  PageUp: minute,
};
const shiftFactor = 10_000;

/** Chooses a cut among the possible points. */
type Chooser = (points: number[], current: number) => number | undefined;

export class PartEditor {
  private readonly talk = find<HTMLSelectElement>("#part-talk");
  private readonly slider = find<HTMLInputElement>("#cut-slider");
  private readonly status = find("#part-status");

  constructor(
    private readonly draft: Draft,
    private readonly player: ClockPlayer,
  ) {
    this.onClick("#previous-part", () => draft.select(draft.index - 1));
    this.onClick("#next-part", () => draft.select(draft.index + 1));
    this.onClick("#cut-minute-earlier", () => this.step(-minute));
    this.onClick("#cut-earlier", () => this.step(-1));
    this.onClick("#cut-later", () => this.step(1));
    this.onClick("#cut-minute-later", () => this.step(minute));
    this.onClick("#cut-here", () => this.moveToPlayer());
    this.onClick("#split", () => this.split());
    this.onClick("#join", () => this.join());
    this.talk.addEventListener("change", () => {
      draft.edit(setTalk(draft.pieces, draft.index, this.talk.value), draft.index, `talk ${draft.index}`);
    });
    this.slider.addEventListener("input", () => {
      const target = this.slider.valueAsNumber;
      this.run(() => this.move((points) => closestPoint(points, target)));
    });
    this.slider.addEventListener("keydown", (event) => {
      const step = keySteps[event.key];
      if (step === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      this.run(() => this.step(event.shiftKey && Math.abs(step) === 1 ? step * shiftFactor : step));
    });
    draft.addEventListener("select", () => hush(this.status));
  }

  draw(): void {
    const { draft } = this;
    const piece = draft.selected;
    if (!piece) return;
    say(find("#part-number"), "timeline.number", { n: number(draft.index + 1), total: number(draft.pieces.length) });
    const title = find("#part-title");
    if (title.textContent !== titleOf(draft, piece)) title.textContent = titleOf(draft, piece);
    // A button that became disabled would drop the focus.
    find("#previous-part").setAttribute("aria-disabled", String(draft.index === 0));
    find("#next-part").setAttribute("aria-disabled", String(draft.index === draft.pieces.length - 1));
    find<HTMLFieldSetElement>("#part-controls").disabled = !draft.isEditable(piece);
    this.drawStored(piece);
    this.drawTalks(piece);
    this.drawCut(piece);
  }

  private drawStored(piece: Piece): void {
    const part = this.draft.partOf(piece);
    const locked = find("#part-locked");
    locked.hidden = !part?.locked;
    if (part?.locked) say(locked, `timeline.locked.${part.locked}`);
    const link = find<HTMLAnchorElement>("#part-details");
    link.hidden = !part?.video || part.locked === "moved";
    link.href = path`/my/videos/${part?.video ?? ""}`;
  }

  private drawTalks(piece: Piece): void {
    const { talks } = this.draft.timeline;
    // The program may have lost a talk since it was recorded.
    const former = this.draft.partsIn(piece).filter((part) => part.talk && !this.draft.talkOf(part.talk));
    find("#part-talk-row").hidden = talks.length + former.length === 0;
    refill(this.talk, [talks, former, language()], () => [
      el("option", { value: "" }, t("timeline.talk.none")),
      ...talks.map((talk) => el("option", { value: talk.id }, describe(talk))),
      ...former.map((part) => el("option", { value: part.talk }, part.title)),
    ]);
    this.talk.value = piece.talk;
  }

  private drawCut(piece: Piece): void {
    const previous = this.draft.pieces[this.draft.index - 1];
    const hasCut = previous !== undefined && this.draft.partsIn(previous).every((part) => !part.locked);
    for (const control of document.querySelectorAll<HTMLButtonElement>("[data-needs-cut]")) control.disabled = !hasCut;
    say(find("#cut-label"), "timeline.start", { time: secondOf(piece.start) });
    this.slider.min = String(previous?.start ?? piece.start);
    this.slider.max = String(piece.end);
    this.slider.value = String(piece.start);
    this.slider.setAttribute("aria-valuetext", secondOf(piece.start));
  }

  private onClick(selector: string, action: () => void | Promise<void>): void {
    find(selector).addEventListener("click", () => this.run(action));
  }

  private async run(action: () => void | Promise<void>): Promise<void> {
    showFailure(find("#part-failure"), undefined);
    try {
      await action();
    } catch (error) {
      showFailure(find("#part-failure"), error);
    }
  }

  private report(key: Key, at?: number): void {
    this.status.classList.toggle("unseen", key === "timeline.start"); // the slider's label shows it
    say(this.status, key, at === undefined ? undefined : { time: secondOf(at) });
  }

  private step(by: number): Promise<void> {
    return this.move((points, current) => pointToward(points, current, current + by));
  }

  private moveToPlayer(): Promise<void> | void {
    const at = this.player.time;
    const around = this.aroundCut();
    if (around && !contains(around, at)) return this.report("timeline.start.outside");
    return this.move((points) => closestPoint(points, at));
  }

  /** Returns the period of the two pieces beside the selected cut, if it can be moved. */
  private aroundCut(): Period | undefined {
    const { draft } = this;
    const [previous, piece] = [draft.pieces[draft.index - 1], draft.selected];
    return draft.isEditable(previous) && draft.isEditable(piece)
      ? { start: previous.start, end: piece.end }
      : undefined;
  }

  private async move(choose: Chooser): Promise<void> {
    const { draft } = this;
    const around = this.aroundCut();
    if (!around) return;
    const points = await cutPoints(draft.partsIn(around), around);
    const piece = draft.selected;
    if (!piece || JSON.stringify(this.aroundCut()) !== JSON.stringify(around)) return; // the owner has moved on
    const point = choose(points, piece.start);
    if (point === undefined) return this.report("timeline.start.limit");
    draft.edit(moveCut(draft.pieces, draft.index, point), draft.index, `cut ${draft.index}`);
    this.player.seek(point);
    // The slider announces its own value.
    if (document.activeElement === this.slider) hush(this.status);
    else this.report("timeline.start", point);
  }

  /** Splits the piece that the player is in, which need not be the selected one. */
  private async split(): Promise<void> {
    const { draft } = this;
    const at = this.player.time;
    const piece = draft.pieces.find((piece) => contains(piece, at));
    if (!draft.isEditable(piece) || at === piece.start) return this.report("timeline.split.outside");
    const point = closestPoint(await cutPoints(draft.partsIn(piece), piece), at);
    const index = draft.pieces.indexOf(piece);
    if (point === undefined || index < 0) return this.report("timeline.split.outside");
    draft.edit(split(draft.pieces, index, point, draft.formerIn(piece)), index + 1);
    this.player.seek(point);
    this.report("timeline.split.done", point);
  }

  private join(): void {
    const { draft } = this;
    const [previous, piece] = [draft.pieces[draft.index - 1], draft.selected];
    if (!draft.isEditable(previous) || !draft.isEditable(piece)) return;
    // A refusal outranks a talk, so that a join cannot make it publishable, and a talk outranks a break.
    const named = (kind: string) => [previous, piece].find((half) => half.talk && kindOf(draft, half) === kind);
    const { talk } = named("refused") ?? named("talk") ?? previous;
    draft.edit(join(draft.pieces, draft.index, talk), draft.index - 1);
    this.report("timeline.join.done");
    if (find<HTMLButtonElement>("#join").disabled) find("#split").focus();
  }
}

function describe(talk: PlannedTalk): string {
  const name = `${talk.title} · ${time(new Date(talk.start))}`;
  return talk.doNotRecord ? `${name} · ${t("timeline.refused")}` : name;
}
