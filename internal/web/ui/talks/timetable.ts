// The program across all rooms, on the home page.
import type { Live } from "../api/lives.ts";
import { getProgram, type Program } from "../api/talks.ts";
import { el, find, refill } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { dateLocale, language } from "../i18n.ts";
import { DayGrid, type Entry } from "./day-grid.ts";

/** Timetable requests a room's program only while it is on screen, and again only after a change. */
export class Timetable {
  private rooms: Live[] = [];
  private replays = "";
  private readonly programs = new Map<string, Program>();
  private readonly requested = new Map<string, string>();
  /** The guest's choices survive a redraw. */
  private readonly expanded = new Map<string, boolean>();
  private grids: DayGrid[] = [];
  private onScreen = false;

  constructor(private readonly section: HTMLElement) {
    const observer = new IntersectionObserver((changes) => {
      this.onScreen = !!changes.at(-1)?.isIntersecting;
      void this.update();
    });
    observer.observe(section);
  }

  /** @param replays changes when a replay is published or removed */
  show(rooms: Live[], replays: string): void {
    this.rooms = rooms;
    this.replays = replays;
    this.section.hidden = rooms.length === 0;
    void this.update();
  }

  private async update(): Promise<void> {
    if (this.onScreen) await Promise.all(this.rooms.map((room) => this.load(room)));
    const entries = this.rooms.flatMap((room) => this.entriesOf(room));
    const days = find(".timetable", this.section);
    const focused = document.activeElement;
    refill(days, [entries, language()], () => this.drawDays(entries));
    for (const grid of this.grids) grid.showNow(Date.now());
    if (focused && !focused.isConnected) document.getElementById(focused.id)?.focus({ preventScroll: true });
  }

  private async load({ uuid, lineup }: Live): Promise<void> {
    const version = `${lineup?.revision} ${this.replays}`;
    if (this.requested.get(uuid) === version) return;
    this.requested.set(uuid, version);
    try {
      this.programs.set(uuid, await getProgram(uuid));
    } catch (error) {
      reportOutage(error);
      this.requested.delete(uuid); // the next update tries again
    }
  }

  private entriesOf({ uuid, name, lineup }: Live): Entry[] {
    const { talks = [], replays = [], breaks } = this.programs.get(uuid) ?? {};
    return talks.map((talk) => ({
      talk,
      room: { uuid, name },
      isBreak: !!breaks?.includes(talk.id),
      running: talk.id === lineup?.now?.id,
      replay: replays.find((replay) => replay.talk === talk.id)?.uuid,
    }));
  }

  /** Only the current or next day starts open, or the first one after the event. */
  private drawDays(entries: Entry[]): HTMLElement[] {
    const byTime = [...entries].sort((a, b) => Date.parse(a.talk.start) - Date.parse(b.talk.start));
    const current =
      byTime.find(({ running }) => running) ??
      byTime.find(({ talk }) => Date.parse(talk.end) > Date.now()) ??
      byTime[0];
    const format = new Intl.DateTimeFormat(dateLocale(), { dateStyle: "full" });
    const dayOf = ({ talk }: Entry) => format.format(new Date(talk.start));
    const days = new Map<string, Entry[]>(byTime.map((entry) => [dayOf(entry), []]));
    for (const entry of entries) days.get(dayOf(entry))?.push(entry);
    this.grids = [];
    return [...days].map(([day, ofDay], index) => {
      const grid = new DayGrid(ofDay, (summary, content) => this.disclosure(summary, content, false));
      this.grids.push(grid);
      const open = ofDay.some((entry) => entry === current);
      return this.disclosure(el("summary", { id: `day-${index}` }, day), grid.root, open);
    });
  }

  private disclosure(summary: HTMLElement, content: HTMLElement, open: boolean): HTMLElement {
    const details = el("details", { class: "more", open: this.expanded.get(summary.id) ?? open }, summary, content);
    summary.addEventListener("click", () => this.expanded.set(summary.id, !details.open));
    return details;
  }
}
