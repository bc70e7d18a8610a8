// The schedule as a grid of days and hours. On a phone, the same elements form a list for each day.
import { describeRule } from "../calendar/rule.ts";
import { el, refill } from "../dom.ts";
import { dateLocale, label, language, t } from "../i18n.ts";
import { card } from "./parts.ts";
import type { Slot } from "./slot-editor.ts";
import { type Block, blocksOf, dayName, fullHour, localClock, minuteOffsets, minutesPerDay, weekdays } from "./week.ts";

interface Actions {
  edit: (index: number) => void;
  add: (day: number, hour?: number) => void;
}

const clock = (time: string) => localClock(time, dateLocale());

export class WeekGrid {
  readonly element = el("div", { id: "week", class: "week" });
  private readonly otherList = el("div", { class: "rule-list" });
  /** Lists the entries that are not weekly. Several of them can share a place in the week. */
  readonly others = card("other-entries", "calendar.others", this.otherList);
  private readonly nowLine = el("div", { class: "week-now" });
  private entries: (Block<Slot> & { button: HTMLElement })[] = [];
  private offsets: number[] = [];
  private lastOpened: Block<Slot> | undefined;

  constructor(private readonly actions: Actions) {
    this.element.addEventListener("keydown", (event) => this.moveFocus(event));
  }

  show(slots: Slot[]): void {
    this.others.hidden = !slots.some((slot) => slot.repeat);
    refill(this.otherList, [slots, language()], () =>
      slots.flatMap((slot, index) => (slot.repeat ? this.listItem(slot, index) : [])),
    );
    refill(this.element, [slots, language()], () => {
      const blocks = blocksOf(slots).filter(({ slot }) => !slot.repeat);
      this.offsets = minuteOffsets(blocks);
      this.element.style.setProperty("--day", this.offsetOf(minutesPerDay));
      this.entries = blocks.map((block) => ({ ...block, button: this.button(block) }));
      const hours = Array.from({ length: 12 }, (_, i) => this.hourLine(2 * i));
      return [
        el("div", { class: "week-hours", "aria-hidden": "true" }, ...hours),
        ...weekdays.map((day) => this.column(day)),
      ];
    });
  }

  markNow({ day, minute }: { day: number; minute: number }): void {
    for (const [i, column] of this.element.querySelectorAll(".week-day").entries()) {
      column.classList.toggle("today", i + 1 === day);
      if (i + 1 === day) column.lastElementChild?.append(this.nowLine);
    }
    this.nowLine.style.top = this.offsetOf(minute);
  }

  /** Returns an entry's button, on the day where the user opened it if it is still there. */
  buttonOf(index: number): HTMLElement | undefined {
    const listed = this.otherList.querySelector<HTMLElement>(`[data-index="${index}"]`);
    if (listed) return listed;
    const all = this.entries.filter((entry) => entry.index === index);
    return (all.find(({ day }) => day === this.lastOpened?.day) ?? all[0])?.button;
  }

  private offsetOf(minute: number): string {
    return `${this.offsets[minute] ?? 0}rem`;
  }

  private hourLine(hour: number): HTMLElement {
    const line = el("span", {}, clock(fullHour(hour)));
    line.style.top = this.offsetOf(hour * 60);
    return line;
  }

  private listItem(slot: Slot, index: number): HTMLElement {
    const name = el("strong", { dir: "auto" }, slot.name);
    const button = el(
      "button",
      { type: "button", class: "button", "data-index": String(index) },
      name,
      ` · ${describeRule(slot)}`,
    );
    button.addEventListener("click", () => this.actions.edit(index));
    return button;
  }

  private column(day: number): HTMLElement {
    const name = dayName(day, language(), "long");
    const add = el("button", { type: "button", class: "control" }, "+");
    label(add, "station.week.add", { day: name });
    add.addEventListener("click", () => this.actions.add(day));
    const body = el("div", { class: "week-body" }, ...this.entries.filter((e) => e.day === day).map((e) => e.button));
    body.addEventListener("click", (event) => {
      if (event.target !== body) return;
      const clicked = (event.offsetY / body.offsetHeight) * (this.offsets.at(-1) ?? 0);
      const minute = this.offsets.filter((offset) => offset < clicked).length;
      this.actions.add(day, Math.min(23, Math.floor(minute / 60)));
    });
    const head = el("div", { class: "week-head" }, el("h2", {}, name), add);
    return el("div", { class: "week-day", role: "group", "aria-label": name }, head, body);
  }

  private button(block: Block<Slot>): HTMLElement {
    const { slot, from, to } = block;
    const times =
      to - from === minutesPerDay
        ? t("station.week.allDay")
        : `${clock(from === 0 ? fullHour(0) : slot.start)}–${clock(slot.end)}`;
    const details = [
      slot.show && (slot.presenters?.join(", ") || t("station.show")),
      slot.url && t("station.relay"),
      slot.shuffle && t("panel.fallback.shuffle"),
    ].filter(Boolean);
    const button = el(
      "button",
      {
        type: "button",
        class: slot.show ? "week-entry show" : "week-entry",
        title: [slot.name, times, ...details].join(" · "),
      },
      el("strong", { dir: "auto" }, slot.name),
      el("span", {}, times),
      el("span", {}, details.join(" · ")),
    );
    button.style.setProperty("--from", this.offsetOf(from));
    button.style.setProperty("--to", this.offsetOf(to));
    button.addEventListener("click", () => {
      this.lastOpened = block;
      this.actions.edit(block.index);
    });
    return button;
  }

  /** Up and down follow the order of time. Left and right go to the nearest entry of another day. */
  private moveFocus(event: KeyboardEvent): void {
    const at = this.entries.findIndex(({ button }) => button === event.target);
    const current = this.entries[at];
    if (!current || event.altKey || event.metaKey) return;
    const distance = (b: Block<Slot>) =>
      Math.abs(b.day - current.day) * minutesPerDay + Math.abs(b.from - current.from);
    const nearest = [...this.entries].sort((a, b) => distance(a) - distance(b));
    const next = {
      ArrowUp: this.entries[at - 1],
      ArrowDown: this.entries[at + 1],
      ArrowLeft: nearest.find(({ day }) => day < current.day),
      ArrowRight: nearest.find(({ day }) => day > current.day),
    }[event.key];
    if (!next) return;
    event.preventDefault();
    next.button.focus();
  }
}
