// The drawing of the day: the program above what was recorded. The lists say the same in words.
import { el, find, refill } from "../dom.ts";
import { language } from "../i18n.ts";
import type { Draft } from "./draft.ts";
import { gapsOf } from "./gaps.ts";
import { kindOf, minuteOf, secondOf, titleOf } from "./labels.ts";
import { overlaps, type Period, periodOf } from "./periods.ts";
import type { ClockPlayer } from "./player.ts";

const minute = 60_000;
const tickIntervals = [1 / 12, 1 / 4, 1 / 2, 1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440].map((n) => n * minute);
const labelWidth = 84; // px

export class Strip {
  private readonly root = find("#strip");
  private range: Period = { start: 0, end: 1 };

  constructor(
    private readonly draft: Draft,
    private readonly player: ClockPlayer,
  ) {
    this.root.addEventListener("click", (event) => {
      const { left, width } = this.root.getBoundingClientRect();
      const { start, end } = this.range;
      player.seek(Math.round(start + ((event.clientX - left) / width) * (end - start)));
      draft.follow(player.time);
    });
    player.addEventListener("time", () => this.drawPlayhead());
    new ResizeObserver(() => requestAnimationFrame(() => this.drawRuler())).observe(this.root);
  }

  draw(): void {
    const { draft } = this;
    const { pieces, timeline } = draft;
    this.range = { start: pieces[0]?.start ?? 0, end: pieces.at(-1)?.end ?? 1 };
    // A recording whose clock was wrong would otherwise have no program beside it.
    const shift = timeline.proposal?.basis === "start" ? timeline.proposal.shift : 0;
    const planned = timeline.talks.flatMap((talk) => {
      const { start, end } = periodOf(talk);
      const period = { start: start + shift, end: end + shift };
      const kind = talk.doNotRecord ? "refused" : talk.break ? "other" : "talk";
      return overlaps(period, this.range) ? [this.block(period, kind, talk.title)] : [];
    });
    find("#strip-program-row").hidden = planned.length === 0;
    find("#strip-program").replaceChildren(...planned);
    const blocks = pieces.map((piece, i) => {
      const block = this.block(piece, kindOf(draft, piece), titleOf(draft, piece));
      block.classList.toggle("selected", i === draft.index);
      return block;
    });
    const gaps = gapsOf(timeline).map((gap) => this.block(gap, "gap", ""));
    find("#strip-parts").replaceChildren(...blocks, ...gaps);
    this.drawRuler();
    this.drawPlayhead();
  }

  private percent(time: number): number {
    const { start, end } = this.range;
    return Math.min(100, Math.max(0, (100 * (time - start)) / (end - start)));
  }

  private block({ start, end }: Period, kind: string, title: string): HTMLElement {
    const block = el("div", { class: "strip-block", "data-kind": kind, title }, el("span", { dir: "auto" }, title));
    block.style.left = `${this.percent(start)}%`;
    block.style.width = `${this.percent(end) - this.percent(start)}%`;
    return block;
  }

  private drawPlayhead(): void {
    find("#strip-playhead").style.left = `${this.percent(this.player.time)}%`;
  }

  private drawRuler(): void {
    const { start, end } = this.range;
    const width = this.root.clientWidth;
    const perLabel = ((end - start) * labelWidth) / Math.max(width, labelWidth);
    const interval = tickIntervals.find((interval) => interval >= perLabel) ?? perLabel;
    const offset = new Date(start).getTimezoneOffset() * minute;
    refill(find("#strip-ruler"), [start, end, width, language()], () => {
      const ticks = [];
      const first = Math.ceil((start - offset) / interval) * interval + offset;
      for (let time = first; time < end - perLabel * 0.9; time += interval) {
        const tick = el("span", {}, interval < minute ? secondOf(time) : minuteOf(time));
        tick.style.left = `${this.percent(time)}%`;
        ticks.push(tick);
      }
      return ticks;
    });
  }
}
