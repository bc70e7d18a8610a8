// The fields of the question "When?", for a new stream and in the studio.
import { Failure } from "../api/call.ts";
import { el, find } from "../dom.ts";
import { Mistake } from "../form.ts";
import { say } from "../i18n.ts";
import { choiceCards } from "../parts/choice-cards.ts";
import { row } from "../studio/panel.ts";
import "../words/calendar.ts";
import "../words/event.ts";
import { zoneField } from "./editor.ts";
import { defaultPlan, type Mode, modeOf, type Plan } from "./plan.ts";
import { Times } from "./times.ts";

const modes: Mode[] = ["manual", "date", "repeat"];
export const browserZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** Formats a time for a datetime-local input. */
function localTime(iso: string): string {
  if (!iso) return "";
  const date = new Date(iso);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

export class WhenFields {
  private readonly cards = choiceCards(
    "when",
    "when.title",
    modes.map((value) => ({ value, title: `when.${value}`, hint: `when.${value}.hint` })),
  );
  private readonly start = el("input", {
    id: "live-start",
    name: "startAt",
    type: "datetime-local",
    min: "2000-01-01T00:00",
    max: "2999-12-31T23:59",
    required: true,
    "aria-describedby": "live-start-hint",
  });
  private readonly end = el("input", { name: "endAt", type: "time", required: true });
  private readonly endRow = row("panel.schedule.end", this.end);
  private readonly automatic = el("input", { id: "live-automatic", type: "checkbox" });
  private readonly automaticRow = row("calendar.title", this.automatic);
  private readonly date = el(
    "div",
    { class: "form" },
    this.automaticRow,
    el("div", { class: "field-pair" }, row("panel.schedule.start", this.start), this.endRow),
  );
  private readonly times = new Times();
  private readonly hint = el("p", { id: "live-start-hint", class: "hint" });
  private readonly zone = zoneField();
  readonly permanent = el("input", { id: "live-permanent", type: "checkbox" });
  private readonly permanentRow = row("live.permanent", this.permanent, "live.permanent.hint");
  readonly rehearsal = el("input", { id: "live-rehearsal", name: "rehearsal", type: "checkbox" });
  private readonly rehearsalRow = row("event.rehearsal", this.rehearsal, "event.rehearsal.hint");
  readonly element = el(
    "div",
    { id: "live-event", class: "form" },
    this.cards,
    this.date,
    this.times.element,
    this.hint,
  );
  /** The fields that belong behind the form's More. */
  readonly expertFields = [this.zone.element, this.permanentRow, this.rehearsalRow];
  /** The plan that the fields were last filled with. */
  filled = defaultPlan;

  constructor() {
    find("legend", this.cards).className = "unseen"; // the panel has the same title
    for (const part of [this.element, this.zone.input])
      part.addEventListener("change", () => this.showRelevantFields());
    this.fill(defaultPlan);
  }

  get mode(): Mode {
    return find<HTMLInputElement>(":checked", this.cards).value as Mode;
  }

  private get hasCalendar(): boolean {
    return this.mode === "repeat" || (this.mode === "date" && this.automatic.checked);
  }

  /** For a station, which has its own schedule. */
  hideCalendar(): void {
    this.automaticRow.hidden = true;
    find("#when-repeat", this.cards).closest("label")?.toggleAttribute("hidden", true);
  }

  fill(plan: Plan, defaultZone = browserZone): void {
    const mode = modeOf(plan);
    const rules = plan.calendar?.times ?? [];
    const once = mode === "date" ? rules[0] : undefined;
    this.filled = plan;
    for (const card of this.cards.querySelectorAll("input")) card.checked = card.value === mode;
    this.start.value = once ? `${once.date}T${once.start}` : localTime(plan.start);
    this.end.value = once?.end ?? "";
    this.automatic.checked = !!once;
    this.times.fill(once ? [] : rules);
    this.zone.input.value = plan.calendar?.timeZone ?? defaultZone;
    this.permanent.checked = plan.permanent;
    this.rehearsal.checked = plan.rehearsal;
    this.showRelevantFields();
  }

  /** May throw a Mistake. */
  read(): Plan {
    return {
      calendar: this.hasCalendar ? this.readCalendar() : null,
      start: this.mode === "date" && !this.hasCalendar ? this.readStart() : "",
      permanent: this.mode === "repeat" || this.permanent.checked,
      rehearsal: this.hasCalendar || this.rehearsal.checked,
    };
  }

  /** Throws the error of a rejected calendar, as a Mistake if it concerns a field. */
  reject(error: unknown): never {
    if (!(error instanceof Failure) || !this.hasCalendar) throw error;
    if (error.code === "already_live") throw new Mistake(find(":checked", this.cards), "calendar.invalid.live");
    if (error.fields[0] === "timeZone") throw new Mistake(this.zone.input, "panel.schedule.invalid.timeZone");
    const index = error.fields[0]?.match(/(\d+)\]?\.start$/)?.[1];
    if (index) throw new Mistake(this.times.startField(Number(index)), "calendar.invalid.start");
    throw error;
  }

  private readStart(): string {
    const isUnchanged = this.start.value === localTime(this.filled.start);
    return isUnchanged ? this.filled.start : new Date(this.start.value).toISOString();
  }

  private readCalendar(): Plan["calendar"] {
    const timeZone = this.zone.input.value.trim();
    if (this.mode === "repeat") return { timeZone, times: this.times.read() };
    const [date = "", start = ""] = this.start.value.split("T");
    return { timeZone, times: [{ repeat: "once", days: [], date, start, end: this.end.value }] };
  }

  private showRelevantFields(): void {
    const { mode, hasCalendar } = this;
    this.date.hidden = mode !== "date";
    this.endRow.hidden = !hasCalendar;
    this.times.element.hidden = mode !== "repeat";
    this.zone.element.hidden = !hasCalendar;
    this.permanentRow.hidden = mode === "repeat";
    this.rehearsalRow.hidden = hasCalendar;
    this.hint.hidden = mode === "manual";
    if (hasCalendar) say(this.hint, "when.automatic.hint", { zone: this.zone.input.value });
    else say(this.hint, "event.start.hint", { zone: browserZone });
  }
}
