// The program across all rooms, on the home page.
import type { Live } from "../api/lives.ts";
import { getProgram, type Program, type Talk } from "../api/talks.ts";
import { el, find, refill } from "../dom.ts";
import { dateLocale, language } from "../i18n.ts";
import { icon } from "../icons.ts";
import { text } from "../studio/text.ts";
import { startOf } from "./view.ts";

/** With more rooms, simultaneous talks wrap instead of keeping their room's column. */
const maxColumns = 4;

interface Entry {
  talk: Talk;
  room: Pick<Live, "uuid" | "name">;
  column: number;
  running: boolean;
  replay: string | undefined;
}

/** Timetable requests a room's program only while it is on screen, and again only after a change. */
export class Timetable {
  private rooms: Live[] = [];
  private replays = "";
  private readonly programs = new Map<string, Program>();
  private readonly requested = new Map<string, string>();
  /** The guest's choices survive a redraw. */
  private readonly expanded = new Map<string, boolean>();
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
    const entries = this.rooms.flatMap((room, index) => this.entriesOf(room, index + 1));
    entries.sort((a, b) => Date.parse(a.talk.start) - Date.parse(b.talk.start));
    const days = find(".timetable", this.section);
    days.classList.toggle("in-columns", this.rooms.length <= maxColumns);
    days.style.setProperty("--columns", String(this.rooms.length));
    const focused = document.activeElement;
    refill(days, [entries, language()], () => this.drawDays(entries));
    if (focused && !focused.isConnected) document.getElementById(focused.id)?.focus({ preventScroll: true });
  }

  private async load({ uuid, lineup }: Live): Promise<void> {
    const version = `${lineup?.revision} ${this.replays}`;
    if (this.requested.get(uuid) === version) return;
    this.requested.set(uuid, version);
    try {
      this.programs.set(uuid, await getProgram(uuid));
    } catch {
      this.requested.delete(uuid); // the page reports outages, and its next update tries again
    }
  }

  private entriesOf({ uuid, name, lineup }: Live, column: number): Entry[] {
    const { talks = [], replays = [] } = this.programs.get(uuid) ?? {};
    return talks.map((talk) => ({
      talk,
      room: { uuid, name },
      column,
      running: talk.id === lineup?.now?.id,
      replay: replays.find((replay) => replay.talk === talk.id)?.uuid,
    }));
  }

  /** Only the current or next day starts open, or the first one after the event. */
  private drawDays(entries: Entry[]): HTMLElement[] {
    const current =
      entries.find(({ running }) => running) ??
      entries.find(({ talk }) => Date.parse(talk.end) > Date.now()) ??
      entries[0];
    const dayOf = (talk: Talk) => new Date(talk.start).toLocaleDateString(dateLocale(), { dateStyle: "full" });
    return groupBy(entries, dayOf).map(([day, ofDay], index) => {
      const slots = groupBy(ofDay, startOf).map(([start, ofSlot]) =>
        el(
          "li",
          {},
          el("span", { class: "timetable-time" }, start),
          el("ul", {}, ...ofSlot.map((entry) => this.drawTalk(entry))),
        ),
      );
      const open = ofDay.some((entry) => entry === current);
      return this.disclosure(el("summary", { id: `day-${index}` }, day), el("ol", {}, ...slots), open);
    });
  }

  private drawTalk({ talk, room, column, running, replay }: Entry): HTMLElement {
    const id = `${room.uuid}-${encodeURIComponent(talk.id)}`;
    const target = running ? room.uuid : replay;
    const title = target ? el("a", { id: `talk-${id}`, href: `/w/${target}` }, talk.title) : talk.title;
    const labels = el(
      "p",
      { class: "timetable-room" },
      room.name,
      running && text("span", "talks.now", { class: "badge live" }),
      !running && replay && el("span", { class: "badge" }, icon("play"), text("span", "state.replay")),
      talk.doNotRecord && text("span", "talks.unrecorded", { class: "badge" }),
    );
    const node = el(
      "li",
      { class: "timetable-talk", "aria-current": running && "true" },
      labels,
      el("strong", { dir: "auto" }, title),
      el("p", { class: "hint", dir: "auto" }, talk.speakers),
    );
    if (talk.abstract) {
      const summary = text("summary", "talks.abstract", { id: `abstract-${id}` });
      node.append(this.disclosure(summary, el("p", { dir: "auto" }, talk.abstract), false));
    }
    node.style.setProperty("--column", String(column));
    return node;
  }

  private disclosure(summary: HTMLElement, content: HTMLElement, open: boolean): HTMLElement {
    const details = el("details", { class: "more", open: this.expanded.get(summary.id) ?? open }, summary, content);
    summary.addEventListener("click", () => this.expanded.set(summary.id, !details.open));
    return details;
  }
}

function groupBy(entries: Entry[], keyOf: (talk: Talk) => string): [string, Entry[]][] {
  const groups = new Map<string, Entry[]>();
  for (const entry of entries) {
    const key = keyOf(entry.talk);
    const group = groups.get(key) ?? [];
    group.push(entry);
    groups.set(key, group);
  }
  return [...groups];
}
