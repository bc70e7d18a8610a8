// One day of the timetable. It is a list in order of time, which CSS turns into a grid on a wide screen.
import type { Live } from "../api/lives.ts";
import type { Talk } from "../api/talks.ts";
import { el } from "../dom.ts";
import { dateLocale, span } from "../i18n.ts";
import { icon } from "../icons.ts";
import { text } from "../studio/text.ts";
import { gridLines, locate, type Slot, withoutOverlaps } from "./layout.ts";
import { startOf } from "./view.ts";

export interface Entry {
  talk: Talk;
  room: Pick<Live, "uuid" | "name">;
  isBreak: boolean;
  running: boolean;
  replay: string | undefined;
}

type Placed = Entry & Slot;
type Disclose = (summary: HTMLElement, content: HTMLElement) => HTMLElement;

/** With more rooms, the grid scrolls sideways. */
const maxFittingRooms = 4;
const remPerHour = 7;
const maxRowRem = 7;
/** The limit for a row without a talk, such as lunch. */
const maxPauseRem = 3;

export class DayGrid {
  readonly root: HTMLElement;
  private readonly list = el("ol");
  private readonly clock = el("span");
  private readonly nowLine = el("li", { class: "timetable-now", "aria-hidden": "true" }, this.clock);
  private readonly lines: number[];
  private readonly items: { start: number; node: HTMLElement }[] = [];

  /** @param entries in the order of their rooms */
  constructor(
    entries: Entry[],
    private readonly disclose: Disclose,
  ) {
    const rooms = new Map(entries.map(({ room }) => [room.uuid, room.name]));
    const columns = [...rooms.keys()];
    const slots = withoutOverlaps(
      entries.map((entry) => ({
        ...entry,
        start: Date.parse(entry.talk.start),
        end: Date.parse(entry.talk.end),
        column: columns.indexOf(entry.room.uuid),
      })),
    );
    this.lines = gridLines(slots);
    for (const slot of slots) {
      const inAllRooms = slot.isBreak && slots.filter((other) => isSameBreak(slot, other)).length === rooms.size;
      if (!inAllRooms || slot.column === 0) this.add(slot, inAllRooms);
    }
    const headings = [...rooms].map(([uuid, name]) =>
      el("a", { id: `room-${uuid}-${this.lines[0]}`, href: `/w/${uuid}`, dir: "auto" }, name),
    );
    this.root = el("div", { class: "timetable-day" }, el("div", { class: "timetable-rooms" }, ...headings), this.list);
    this.root.classList.toggle("scrolls", rooms.size > maxFittingRooms);
    this.root.classList.toggle("one-room", rooms.size === 1);
    this.root.style.setProperty("--columns", String(rooms.size));
    this.root.style.setProperty("--rows", this.rowSizes(slots));
  }

  showNow(now: number): void {
    const place = locate(this.lines, now);
    if (!place) {
      this.nowLine.remove();
      this.hideCoveredTimes();
      return;
    }
    this.clock.textContent = new Date(now).toLocaleTimeString(dateLocale(), { timeStyle: "short" });
    this.nowLine.style.setProperty("--row", String(place.row + 1));
    this.nowLine.style.setProperty("--elapsed", `${100 * place.fraction}%`);
    this.list.insertBefore(this.nowLine, this.items.find(({ start }) => start > now)?.node ?? null);
    this.hideCoveredTimes();
  }

  private hideCoveredTimes(): void {
    const clock = this.clock.getBoundingClientRect();
    for (const time of this.list.querySelectorAll(".timetable-time")) {
      const { top, bottom } = time.getBoundingClientRect();
      time.classList.toggle("covered", clock.height > 0 && top < clock.bottom && bottom > clock.top);
    }
  }

  /** A row's height follows its duration, and grows if a title needs more space. */
  private rowSizes(slots: Placed[]): string {
    const sizes = this.lines.slice(1).map((end, row) => {
      const hours = (end - (this.lines[row] ?? end)) / 3_600_000;
      const hasTalk = slots.some((slot) => !slot.isBreak && slot.start < end && slot.end >= end);
      const height = Math.min(hours * remPerHour, hasTalk ? maxRowRem : maxPauseRem);
      return `minmax(${height.toFixed(2)}rem, auto)`;
    });
    return sizes.join(" ");
  }

  private add(slot: Placed, inAllRooms: boolean): void {
    const repeatsTime = this.items.at(-1)?.start === slot.start;
    const time = el("span", { class: repeatsTime ? "unseen" : "timetable-time" }, startOf(slot.talk));
    const card = this.card(slot, inAllRooms);
    const node = el("li", {}, time, card);
    node.style.setProperty("--row", String(this.lines.indexOf(slot.start) + 1));
    node.style.setProperty("--end", String(this.lines.indexOf(slot.end) + 1));
    node.style.setProperty("--column", inAllRooms ? "2 / -1" : String(slot.column + 2));
    this.items.push({ start: slot.start, node });
    this.list.append(node);
  }

  private card({ talk, room, isBreak, running, replay }: Entry, inAllRooms: boolean): HTMLElement {
    const seconds = (Date.parse(talk.end) - Date.parse(talk.start)) / 1000;
    const facts = el(
      "p",
      { class: "timetable-facts" },
      !inAllRooms && el("span", { class: "timetable-room", dir: "auto" }, room.name),
      el("span", { class: "timetable-start", "aria-hidden": "true" }, startOf(talk)),
      seconds > 0 && el("span", {}, span(seconds)),
    );
    if (isBreak) return el("div", { class: "timetable-break" }, el("span", { dir: "auto" }, talk.title), facts);
    if (running) facts.append(text("span", "talks.now", { class: "badge live" }));
    else if (replay) facts.append(el("span", { class: "badge" }, icon("play"), text("span", "state.replay")));
    if (talk.doNotRecord) facts.append(text("span", "talks.unrecorded", { class: "badge" }));

    const id = `${room.uuid}-${encodeURIComponent(talk.id)}`;
    const target = running ? room.uuid : replay;
    const title = target ? el("a", { id: `talk-${id}`, href: `/w/${target}` }, talk.title) : talk.title;
    const node = el(
      "div",
      { class: "timetable-talk", "aria-current": running && "true" },
      el("strong", { dir: "auto" }, title),
      talk.speakers && el("p", { class: "hint", dir: "auto" }, talk.speakers),
      facts,
    );
    if (talk.abstract) {
      const summary = text("summary", "talks.abstract", { id: `abstract-${id}` });
      node.append(this.disclose(summary, el("p", { dir: "auto" }, talk.abstract)));
    }
    return node;
  }
}

function isSameBreak(a: Placed, b: Placed): boolean {
  return b.isBreak && a.start === b.start && a.end === b.end && a.talk.title === b.talk.title;
}
