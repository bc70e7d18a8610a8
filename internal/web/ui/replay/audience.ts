// A broadcast's audience over time, as a chart and as a table.
import { type Audience, getAudience } from "../api/sharing.ts";
import { Axes } from "../axes.ts";
import { scale } from "../chart.ts";
import { worded } from "../controls.ts";
import { el, svg } from "../dom.ts";
import { label, number, say, time } from "../i18n.ts";
import "../words/trim.ts";

/** Fills and shows a section, unless the broadcast had no viewers. It returns their peak. */
export async function showAudience(section: HTMLElement, uuid: string): Promise<number> {
  const audience = await getAudience(uuid);
  if (audience.peak === 0) return 0;
  const draw = () => section.replaceChildren(...content(audience));
  draw();
  document.addEventListener("shoal:language", draw);
  section.setAttribute("aria-labelledby", "audience-heading");
  section.hidden = false;
  return audience.peak;
}

function content({ start, interval, viewers, peak, peakAt }: Audience): HTMLElement[] {
  const at = (i: number) => time(new Date(Date.parse(start ?? "") + i * interval * 1000));
  const args = { n: number(peak), time: time(new Date(peakAt ?? "")) };
  const summary = el("p", { id: "audience-peak" });
  say(summary, "audience.peak", args);
  const top = scale(peak);
  const steps = viewers
    .map((n, i) => `${i === 0 ? "M0 " : "V"}${(100 - (100 * n) / top).toFixed(1)}H${i + 1}`)
    .join("");
  const chart = svg(
    "svg",
    { viewBox: `0 0 ${viewers.length} 100`, class: "chart", role: "img", preserveAspectRatio: "none" },
    svg("path", { class: "chart-area", d: `${steps}V100H0Z` }),
    svg("path", { class: "chart-line", d: steps }),
  );
  label(chart, "audience.chart");
  const axes = new Axes(chart);
  axes.show(number(top), top % 2 === 0 ? number(top / 2) : "", [at(0), at(viewers.length)]);
  const head = el(
    "tr",
    {},
    worded("th", "audience.time", { scope: "col" }),
    worded("th", "audience.viewers", { scope: "col" }),
  );
  const rows = viewers.map((n, i) => el("tr", {}, el("td", {}, at(i)), el("td", {}, number(n))));
  return [
    worded("h2", "audience.heading", { id: "audience-heading" }),
    summary,
    axes.root,
    el(
      "details",
      { class: "more" },
      worded("summary", "audience.table"),
      el("table", {}, el("thead", {}, head), el("tbody", {}, ...rows)),
    ),
    worded("p", "audience.hint", { class: "hint" }),
  ];
}
