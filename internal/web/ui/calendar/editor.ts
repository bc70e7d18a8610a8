// The form fields for a recurring time and for a time zone.
import { el, find } from "../dom.ts";
import { Mistake } from "../form.ts";
import { type Key, label, language, say } from "../i18n.ts";
import { icon } from "../icons.ts";
import { dayName, weekdays } from "../station/week.ts";
import { row, text } from "../studio/panel.ts";
import "../words/station.ts";
import { dateName, type Rule, weekName, weeksOfMonth } from "./rule.ts";

const repeats = ["once", "weekly", "biweekly", "monthly"] as const;

export function checkboxes<T>(name: string, legend: Key, all: T[], chosen: T[], caption: (value: T) => string) {
  const boxes = all.map((value) => ({
    value,
    box: el("input", { name, type: "checkbox", checked: chosen.includes(value) }),
  }));
  const labels = boxes.map(({ value, box }) => el("label", { class: "check" }, box, el("span", {}, caption(value))));
  return {
    element: el("fieldset", { class: "slot-choices" }, text("legend", legend), ...labels),
    read: () => boxes.filter(({ box }) => box.checked).map(({ value }) => value),
  };
}

export function zoneField(value = "") {
  const input = el("input", { name: "timeZone", value, required: true, list: "time-zones", spellcheck: "false" });
  const zones = Intl.supportedValuesOf("timeZone").map((zone) => el("option", { value: zone }));
  const element = row("panel.schedule.zone", input);
  element.append(el("datalist", { id: "time-zones" }, ...zones));
  return { element, input };
}

function dateInput(name: string, value = ""): HTMLInputElement {
  return el("input", { name, value, type: "date", min: "2000-01-01", max: "2099-12-31" });
}

function exceptionFields(initial: string[]) {
  const list = el("div", { class: "rule-exceptions" });
  const add = text("button", "calendar.except.add", { type: "button", class: "button slim", id: "add-exception" });

  function addField(date = ""): HTMLInputElement {
    const input = dateInput("except", date);
    const remove = el("button", { type: "button", class: "control" }, icon("close"));
    label(remove, "calendar.except.remove", { date: date && dateName(date) });
    const line = list.appendChild(el("div", {}, row("calendar.except", input), remove));
    remove.addEventListener("click", () => {
      line.remove();
      add.focus();
    });
    return input;
  }

  for (const date of initial) addField(date);
  add.addEventListener("click", () => addField().focus());
  return {
    element: el("div", {}, list, add),
    read: () => [...list.querySelectorAll("input")].map((input) => input.value).filter(Boolean),
  };
}

/** Returns the fields, and a function that reads them or throws a Mistake. */
export function ruleEditor(rule: Rule) {
  const options = repeats.map((value) => text("option", `calendar.repeat.${value}`, { value }));
  const repeat = el("select", { name: "repeat" }, ...options);
  repeat.value = rule.repeat ?? "weekly";
  const weeks = checkboxes("weeks", "calendar.weeks", weeksOfMonth, rule.weeks ?? [1], weekName);
  const days = checkboxes("days", "panel.schedule.days", weekdays, rule.days, (day) => dayName(day, language()));
  const date = dateInput("date", rule.date);
  const dateRow = row("calendar.date", date);
  const start = el("input", { name: "start", type: "time", value: rule.start, required: true });
  const end = el("input", { name: "end", type: "time", value: rule.end, required: true });
  const times = el(
    "div",
    {},
    el("div", { class: "slot-times" }, row("panel.schedule.start", start), row("panel.schedule.end", end)),
    text("p", "station.slot.times", { class: "hint" }),
  );
  const exceptions = exceptionFields(rule.except ?? []);

  function showRelevantFields(): void {
    const once = repeat.value === "once";
    days.element.hidden = once;
    exceptions.element.hidden = once;
    weeks.element.hidden = repeat.value !== "monthly";
    date.required = once || repeat.value === "biweekly";
    dateRow.hidden = !date.required;
    say(find("label", dateRow), once ? "calendar.date" : "calendar.date.first");
  }

  function readChoices(group: typeof days, mistake: Key): number[] {
    if (group.element.hidden) return [];
    if (group.read().length === 0) throw new Mistake(find("input", group.element), mistake);
    return group.read();
  }

  function read(): Rule {
    const edited = {
      repeat: repeats[repeat.selectedIndex] ?? "weekly",
      days: readChoices(days, "panel.schedule.invalid.days"),
      weeks: readChoices(weeks, "calendar.invalid.weeks"),
      date: date.required ? date.value : "",
      start: start.value,
      end: end.value,
      except: exceptions.element.hidden ? [] : exceptions.read(),
    };
    const firstDay = new Date(edited.date).getUTCDay() || 7;
    if (edited.repeat === "biweekly" && !edited.days.includes(firstDay))
      throw new Mistake(date, "calendar.invalid.date");
    // Replies omit the default, so naming it would look like an edit.
    const { repeat: kind, ...everyWeek } = edited;
    return kind === "weekly" ? everyWeek : edited;
  }

  showRelevantFields();
  repeat.addEventListener("change", showRelevantFields);
  const repeatRow = row("calendar.repeat", repeat);
  return { fields: [repeatRow, times, days.element, weeks.element, dateRow, exceptions.element], read };
}
