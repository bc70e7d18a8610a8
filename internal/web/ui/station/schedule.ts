// The page of a station's weekly schedule. Every change is saved at once.
import { call, Failure } from "../api/call.ts";
import { getPlaylistsOf, type Playlist } from "../api/playlists.ts";
import { store, update } from "../api/revision.ts";
import type { Reply } from "../api/types.ts";
import { button, outcome } from "../buttons.ts";
import { defaultZone } from "../calendar/zone.ts";
import { el, find, refill } from "../dom.ts";
import { Draft } from "../edit/conflict.ts";
import { same } from "../edit/merge.ts";
import { showFailure } from "../failure.ts";
import { dateLocale, hush, say } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import { describeJob, type Setting, text } from "../studio/panel.ts";
import "../words/room.ts";
import "../words/suspended.ts";
import "../words/unattended.ts";
import { card, type Station } from "./parts.ts";
import { scheduleSettings } from "./schedule-settings.ts";
import { editSlot, type Schedule, type Slot } from "./slot-editor.ts";
import { fullHour, placeInWeek, weekdays } from "./week.ts";
import { WeekGrid } from "./week-grid.ts";

const pollInterval = 4000; // ms
const watchLater = 2; // a playlist type

function emptySchedule(timeZone: string): Schedule {
  return { timeZone, slots: [], includePrivate: true };
}

/** Returns the index of the entry that the server has rejected. An overlap is the fault of the entry that changed. */
function rejectedSlot(error: unknown): number | undefined {
  const match = error instanceof Failure && error.fields[0]?.match(/^slots\[(\d+)\]\.(?!start)/);
  return match ? Number(match[1]) : undefined;
}

function closeEditor(): void {
  const dialog = document.querySelector<HTMLDialogElement>("#slot-editor");
  dialog?.close();
  dialog?.remove();
}

class SchedulePage {
  readonly content: Node[];
  private schedule: Schedule;
  private saves = 0;
  readonly add = text("button", "panel.schedule.add", {
    type: "button",
    class: "button strong",
    id: "add-slot",
  });
  private readonly source = el("span", { id: "schedule-source", role: "status" });
  private readonly clock = el("span", { class: "hint" });
  private readonly problem = el("div", { id: "schedule-problem", class: "notice", role: "status" });
  private readonly grid = new WeekGrid({
    edit: (index) => this.edit(this.schedule, this.schedule, index),
    add: (day, hour) => this.create({ days: [day] }, hour),
  });
  private readonly suggestion: HTMLElement;
  private readonly settings: ReturnType<typeof scheduleSettings>;

  constructor(
    private readonly api: string,
    private readonly playlists: Playlist[],
    private readonly presenters: string[],
    private readonly siteZone: string,
  ) {
    this.schedule = emptySchedule(siteZone);
    this.settings = scheduleSettings(
      playlists,
      (resolve) => this.save((latest) => ({ ...latest, ...resolve(latest) })),
      (form) => this.prepareClear(form),
    );
    this.suggestion = this.suggestMusic();
    this.add.addEventListener("click", () => this.create({}));
    document.addEventListener("shoal:language", () => void this.poll());
    const status = el("p", { class: "playing-status" }, this.source, this.clock);
    this.content = [this.suggestion, status, this.problem, this.grid.element, this.grid.others, this.settings.element];
  }

  async load(): Promise<void> {
    const before = this.saves;
    const [setting, { now }, { source, name }] = await Promise.all([
      call<Setting<Schedule>>("GET", `${this.api}/schedule`),
      call<Reply<"getProgram">>("GET", `${this.api}/program`),
      call<Reply<"getOnAir">>("GET", `${this.api}/on-air`),
    ]);
    if (this.saves !== before) return;
    this.show(setting);
    this.showClock(new Date(now));
    refill(this.source, [source, name], () => [
      text("span", `room.onair.${source}`, { class: source === "none" ? "badge" : "badge live" }, { name }),
    ]);
  }

  poll(): Promise<void> {
    return this.load().then(
      () => showFailure(find("#failure"), undefined),
      (error: unknown) => showFailure(find("#failure"), error),
    );
  }

  private orEmpty(value: Schedule | null): Schedule {
    return value ?? emptySchedule(this.siteZone);
  }

  private show({ value, status }: Setting<Schedule>): void {
    this.schedule = this.orEmpty(value);
    this.suggestion.hidden = this.schedule.slots.length > 0;
    this.settings.element.hidden = value === null;
    this.settings.show(this.schedule);
    this.grid.show(this.schedule.slots);
    const failed = status.filter((job) => job.error);
    const suspended = this.schedule.suspendedUrls ?? [];
    this.problem.hidden = failed.length === 0 && suspended.length === 0;
    refill(this.problem, [failed, suspended], () => [
      ...failed.flatMap((job) => describeJob("schedule", job)),
      ...suspended.flatMap((url) => this.offerToResume(url)),
    ]);
  }

  private offerToResume(url: string): Node[] {
    const result = outcome();
    const resume = button("suspended.resume", "", result, async () => {
      const isSaved = await this.save((latest) => ({ ...latest, resumeUrl: url }));
      if (isSaved) this.add.focus(); // the button is gone
    });
    return [text("p", "suspended.url", {}, { url }), resume, result];
  }

  /** Shows the time by the server's clock, which on a board without a time server can be wrong. */
  private showClock(now: Date): void {
    const { timeZone } = this.schedule;
    try {
      const time = new Intl.DateTimeFormat(dateLocale(), { dateStyle: "full", timeStyle: "short", timeZone });
      say(this.clock, "panel.schedule.clock", { time: `${time.format(now)} (${timeZone})` });
      this.grid.markNow(placeInWeek(now, timeZone));
    } catch {
      hush(this.clock); // the browser does not know the zone
    }
  }

  private suggestMusic(): HTMLElement {
    const [largest] = [...this.playlists].sort((a, b) => b.videosLength - a.videosLength);
    if (!largest?.videosLength) {
      const upload = text("a", "panel.station.upload", { class: "button strong", href: "/my/library?upload" });
      return card("first-steps", "station.first", text("p", "station.first.upload"), upload);
    }
    const start = text("button", "station.first.allWeek", { type: "button", class: "button strong", id: "all-week" });
    const music = { name: largest.displayName, playlist: largest.uuid, shuffle: true, show: false };
    start.addEventListener("click", () => this.create({ ...music, days: weekdays, start: "00:00", end: "00:00" }));
    return card("first-steps", "station.first", text("p", "station.first.schedule"), start);
  }

  private create(fields: Partial<Slot>, hour = 18): void {
    const { slots } = this.schedule;
    const show = slots.some((slot) => !slot.show); // music comes first, and then the shows
    const slot = { name: "", days: [], start: fullHour(hour), end: fullHour(hour + 1), playlist: "", show, ...fields };
    this.edit(this.schedule, { ...this.schedule, slots: [...slots, slot] }, slots.length, "new");
  }

  /** @param wanted is base with the user's changes so far */
  private edit(base: Schedule, wanted: Schedule, index: number, mode?: "new" | "blocking"): void {
    const slot = wanted.slots[index];
    if (!slot) return;
    const draft = new Draft(base);
    editSlot({
      slot,
      isNew: mode === "new",
      blocking: mode === "blocking",
      includePrivate: wanted.includePrivate,
      playlists: this.playlists,
      presenters: this.presenters,
      save: async (form, edited, includePrivate) => {
        const slots = wanted.slots.flatMap((other, i) => (i === index ? (edited ?? []) : other));
        if (!(await this.save((latest) => draft.resolve(form, { ...wanted, slots, includePrivate }, latest), edited)))
          return;
        closeEditor();
        ((edited && this.grid.buttonOf(index)) ?? this.add).focus({ preventScroll: mode === "new" });
      },
    });
  }

  /**
   * Stores a change of the latest schedule. If the server rejects an entry other than the edited one, as it does after
   * a playlist was deleted, save opens that entry and returns false. The change is then stored with the correction.
   */
  private async save(change: (latest: Schedule) => Schedule, edited?: Slot): Promise<boolean> {
    let [base, wanted] = [this.schedule, this.schedule];
    try {
      await this.store((latest) => {
        base = latest;
        wanted = change(latest);
        return wanted;
      });
      return true;
    } catch (error) {
      const index = rejectedSlot(error);
      if (index === undefined || (edited && same(wanted.slots[index], edited))) throw error;
      closeEditor();
      this.edit(base, wanted, index, "blocking");
      return false;
    }
  }

  /** Returns the function that removes the schedule, unless it has changed since this call. */
  private prepareClear(form: HTMLFormElement): () => Promise<void> {
    const draft = new Draft<Schedule | null>(this.schedule);
    return () => this.store((latest) => draft.resolve(form, null, latest));
  }

  private async store(change: (latest: Schedule) => Schedule | null): Promise<void> {
    const url = `${this.api}/schedule`;
    const saved = await update(url, ({ value }: Setting<Schedule>, revision) =>
      store<Setting<Schedule> | undefined>(url, change(this.orEmpty(value)), revision),
    );
    this.saves++;
    this.show(saved ?? { value: null, status: [] });
    void this.poll();
  }
}

export async function showSchedule({ api, me }: Station): Promise<Node[]> {
  const [playlists, { presenters }, zone] = await Promise.all([
    getPlaylistsOf(me.username),
    call<Reply<"listPresenters">>("GET", `${api}/presenters`),
    defaultZone(api),
  ]);
  const page = new SchedulePage(
    api,
    playlists.filter(({ type }) => type.id !== watchLater),
    presenters.map(({ name }) => name),
    zone,
  );
  await page.load();
  find("#page-actions").append(page.add); // not before, or an entry would be added to an empty schedule
  whileSeen(pollInterval, () => page.poll());
  return page.content;
}
