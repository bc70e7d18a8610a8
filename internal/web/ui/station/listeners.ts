// The charts of a month's listener hours by day, hour and show.
import { call, query } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { Axes } from "../axes.ts";
import { scale } from "../chart.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { dateLocale, type Key, number, t } from "../i18n.ts";
import { row, text } from "../studio/panel.ts";
import "../words/presenter.ts";
import { card, failureNotice } from "./parts.ts";
import { formatHours, hoursTable, monthName, type Total } from "./report-table.ts";

type Details = Reply<"getListeners">;

interface Column extends Total {
  name: string;
  /** The label on the axis. */
  tick: string;
}

function bar(column: Column, most: number): HTMLElement {
  const fill = el("span", { class: column.estimated ? "estimated" : "" });
  fill.style.height = `${(100 * column.seconds) / most}%`;
  return el("div", { title: `${column.name}: ${formatHours(column)}`, "data-tick": column.tick }, fill);
}

/** The figures follow in a table, for screen readers and touch screens. */
function chart(title: Key, heading: Key, columns: Column[]): HTMLElement {
  const highest = columns.reduce((a, b) => (b.seconds > a.seconds ? b : a));
  const [unit, unitSeconds] = highest.seconds < 3600 ? ["minute", 60] : ["hour", 3600];
  const top = scale(Math.max(0.5, highest.seconds / unitSeconds));
  const bars = columns.map((column) => bar(column, top * unitSeconds));
  const axes = new Axes(el("div", { class: "chart listener-bars", "aria-hidden": "true" }, ...bars));
  const { format } = new Intl.NumberFormat(dateLocale(), { style: "unit", unit });
  axes.show(format(top), format(top / 2));
  return el(
    "div",
    {},
    text("h3", title),
    text("p", "listeners.most", { class: "hint" }, { name: highest.name, hours: formatHours(highest) }),
    axes.root,
    el("details", { class: "more" }, text("summary", "listeners.figures"), hoursTable("figures", heading, columns)),
  );
}

function charts({ month, timeZone, days, hours, shows }: Details): Node[] {
  if (days.every(({ seconds }) => seconds === 0)) return [text("p", "listeners.none", { class: "quiet-text" })];
  const date = new Intl.DateTimeFormat(dateLocale(), {
    weekday: "short",
    day: "numeric",
    month: "short",
    timeZone: "UTC",
  });
  const clock = new Intl.DateTimeFormat(dateLocale(), { hour: "numeric", timeZone: "UTC" });
  const byDay = days.map((total, i) => ({
    ...total,
    name: date.format(new Date(`${month}-01`).setUTCDate(i + 1)),
    tick: i % 7 === 0 ? number(i + 1) : "",
  }));
  const byHour = hours.map((total, i) => {
    const name = clock.format(i * 3_600_000);
    return { ...total, name, tick: i % 6 === 0 ? name : "" };
  });
  const byShow = shows.map((show) => ({ ...show, name: show.name || t("listeners.between") }));
  const notes = [t("listeners.zone", { zone: timeZone })];
  if (days.some(({ estimated }) => estimated)) notes.push(t("listeners.striped"));
  return [
    chart("listeners.byDay", "listeners.day", byDay),
    chart("listeners.byHour", "listeners.hour", byHour),
    el(
      "div",
      { hidden: shows.length === 0 },
      text("h3", "listeners.byShow"),
      hoursTable("shows", "listeners.show", byShow),
    ),
    el("p", { class: "hint" }, notes.join(" ")),
  ];
}

/** @param months the months to offer, starting with the current one */
export async function listenersCard(api: string, months: string[]): Promise<HTMLElement> {
  const menu = el("select", { id: "listeners-month" }, ...months.map((value) => el("option", { value })));
  const content = el("div", { class: "listener-charts" });
  const failure = failureNotice();
  const load = () => call<Details>("GET", `${api}/listeners${query({ month: menu.value })}`);
  let details = await load();

  function draw(): void {
    for (const option of menu.options) option.textContent = monthName(option.value);
    content.replaceChildren(...charts(details));
  }

  menu.addEventListener("change", async () => {
    showFailure(failure, undefined);
    try {
      const loaded = await load();
      if (loaded.month === menu.value) details = loaded; // otherwise a later choice is loading
      draw();
    } catch (error) {
      menu.value = details.month;
      showFailure(failure, error);
    }
  });
  draw();
  document.addEventListener("shoal:language", draw);
  return card(
    "listeners",
    "listeners.title",
    el("div", { class: "form" }, row("station.hours.month", menu)),
    failure,
    content,
  );
}
