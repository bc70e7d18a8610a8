// The studio's panel "When", and the countdown of a stream that starts by itself.
import { call, failed, path } from "../api/call.ts";
import { store, update } from "../api/revision.ts";
import { getStudio, type Studio } from "../api/studio.ts";
import type { Body, Reply } from "../api/types.ts";
import { changeLive } from "../api/videos.ts";
import { el, find } from "../dom.ts";
import { Draft } from "../edit/conflict.ts";
import { reportFailure, reportOutage } from "../failure-notice.ts";
import { Mistake, onSubmit } from "../form.ts";
import { language, t, time } from "../i18n.ts";
import { more, panel } from "../parts/panel.ts";
import { type Context, type Panel, text } from "../studio/panel.ts";
import { isOpen } from "../studio/status.ts";
import { type Calendar, Countdown } from "./countdown.ts";
import { changedSettings, modeOf, type Plan, planOf } from "./plan.ts";
import { describeRule } from "./rule.ts";
import { browserZone, WhenFields } from "./when.ts";

function describePlan({ calendar, start, rehearsal }: Plan): string {
  const [first, ...others] = calendar?.times ?? [];
  if (first) return describeRule(first) + (others.length > 0 ? ` (+${others.length})` : "");
  if (start) return time(new Date(start));
  return t(rehearsal ? "when.manual" : "when.connected");
}

/** A moderator has no key and cannot read the calendar, but may change the start time. */
async function getCalendar(url: string, { streamKey }: Studio): Promise<Calendar> {
  if (streamKey) return call<Calendar>("GET", url);
  return { value: null, now: "", clockConfirmed: false, current: null, next: null, skipped: [] };
}

class WhenPanel implements Panel {
  readonly fields = new WhenFields();
  private readonly form = el(
    "form",
    { id: "when-form", class: "form" },
    this.fields.element,
    more(...this.fields.expertFields),
    el("div", { class: "form-actions" }, text("button", "form.save", { type: "submit", class: "button strong" })),
  );
  private readonly frame = panel("panel-when", "when.title", this.form);
  readonly element = this.frame.element;
  private readonly countdown = new Countdown(async (action, json) => {
    this.draw(await call<Calendar>("POST", `${this.url}/${action}`, { json }));
  });
  private draft = new Draft<Plan["calendar"]>(null);
  private filledWith = "";
  private edited = false;
  private zoneReported = false;

  constructor(
    private readonly url: string,
    private studio: Studio,
    private calendar: Calendar,
  ) {
    this.element.setAttribute("data-checks", "schedule");
    find("#event").after(this.countdown.element);
    this.form.addEventListener("input", () => {
      this.edited = true;
    });
    onSubmit(this.form, { done: "form.saved", send: () => this.save(this.fields.read()) });
    this.draw(calendar);
  }

  show(studio: Studio): void {
    this.studio = studio;
    const isOver = studio.state === "replay" || (studio.state === "ended" && !studio.permanent);
    if (isOver) this.countdown.element.hidden = true;
    // A start time may mean that another user has added a calendar.
    else if (this.calendar.value || studio.live.scheduledAt) void this.poll();
    else this.draw(this.calendar);
  }

  private async poll(): Promise<void> {
    const before = this.calendar;
    const calendar = await getCalendar(this.url, this.studio).catch(reportOutage);
    if (calendar && this.calendar === before) this.draw(calendar);
  }

  private draw(calendar: Calendar): void {
    const { studio, fields } = this;
    const plan = planOf(studio, calendar.value);
    this.calendar = calendar;
    this.countdown.show(calendar);
    this.frame.state.textContent = describePlan(plan);
    find("#content").classList.toggle("scheduled", !!calendar.value);
    find("#step-live").hidden = !!calendar.value;
    find("#step-scheduled").hidden = !calendar.value;
    fields.permanent.disabled = studio.declared || isOpen(studio);
    fields.rehearsal.disabled = studio.declared;
    this.reportZone();

    const state = JSON.stringify([plan, language()]);
    if (this.edited || state === this.filledWith) return;
    this.filledWith = state;
    fields.fill(plan, calendar.siteTimeZone);
    this.draft = new Draft(plan.calendar);
  }

  /** Without any schedule, only the browser knows the local time for replay titles and the date in followers' posts. */
  private reportZone(): void {
    const { permanent, streamKey, schedules = [] } = this.studio;
    const isNeeded = permanent || schedules.length > 0;
    const isKnown = this.calendar.value || this.calendar.siteTimeZone;
    // A browser that hides its zone reports UTC.
    if (this.zoneReported || isKnown || !isNeeded || !streamKey || browserZone === "UTC") return;
    this.zoneReported = true;
    const json: Body<"putStreamTimeZone"> = { timeZone: browserZone };
    call("PUT", `${this.url}/zone`, { json }).catch(reportFailure);
  }

  private async save(plan: Plan): Promise<void> {
    const { live, schedules = [] } = this.studio;
    const before = this.fields.filled;
    const change = changedSettings(before, plan, schedules);
    if (plan.calendar) await this.saveCalendar(plan).catch((error) => this.fields.reject(error));
    else if (before.calendar) await this.store(null);
    if (Object.keys(change).length > 0) await changeLive(live.uuid, change);

    const [studio, calendar] = await Promise.all([getStudio(live.uuid), getCalendar(this.url, this.studio)]);
    this.studio = studio;
    this.edited = false;
    this.draw(calendar);
  }

  private async store(mine: Plan["calendar"]): Promise<void> {
    await update<Calendar>(this.url, ({ value }, revision) =>
      store(this.url, this.draft.resolve(this.form, mine, value), revision),
    );
  }

  /** Only a permanent stream can repeat, so the type changes first, and back if the times are rejected. */
  private async saveCalendar(plan: Plan): Promise<void> {
    const { live } = this.studio;
    const changesType = modeOf(plan) === "repeat" && !this.fields.filled.permanent;
    if (changesType) await changeLive(live.uuid, { permanentLive: true });
    try {
      await this.store(plan.calendar);
    } catch (error) {
      const isRejected = failed(error, 400) || failed(error, 409) || error instanceof Mistake;
      if (changesType && isRejected) await changeLive(live.uuid, { permanentLive: false });
      throw error;
    }
  }
}

export default async function make({ uuid, studio }: Context): Promise<Panel | undefined> {
  const api = path`/api/v1/shoal/lives/${uuid}`;
  const [onAir, calendar] = await Promise.all([
    studio.streamKey ? call<Reply<"getOnAir">>("GET", `${api}/on-air`) : undefined,
    getCalendar(`${api}/calendar`, studio),
  ]);
  const when = new WhenPanel(`${api}/calendar`, studio, calendar);
  if (!onAir || (onAir.station && !calendar.value)) when.fields.hideCalendar();
  return when;
}
