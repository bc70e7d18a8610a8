// The page with a station's listener hours and play log.
import { call, query } from "../api/call.ts";
import type { Reply } from "../api/types.ts";
import { el } from "../dom.ts";
import { startDownload } from "../download.ts";
import { figures } from "../duration.ts";
import { Mistake, onSubmit } from "../form.ts";
import { number, t, time } from "../i18n.ts";
import { row, text } from "../studio/panel.ts";
import { listenersCard } from "./listeners.ts";
import { actionButton, card, failureNotice, type Station } from "./parts.ts";
import { hoursTable, monthName, table } from "./report-table.ts";

function monthTable({ months }: Reply<"getListenerHours">): HTMLElement {
  const totals = months.map((total) => ({ ...total, name: monthName(total.month) }));
  return hoursTable("months", "station.hours.month", totals);
}

function playTable({ plays }: Reply<"listPlays">): HTMLElement {
  if (plays.length === 0) return text("p", "plays.none", { class: "quiet-text" });
  const rows = plays.map(({ at, title, album, source, name, played, listeners }) => {
    const details = [album, name || t(source === "encoder" ? "plays.encoder" : "plays.fallback")];
    return [
      el("time", { datetime: at }, time(new Date(at))),
      el("div", { dir: "auto" }, title, el("p", { class: "hint" }, details.filter(Boolean).join(" · "))),
      played ? figures(played) : "",
      number(listeners),
    ];
  });
  return table("plays", ["plays.time", "plays.track", "plays.played", "plays.listeners"], rows);
}

export async function showReports({ api }: Station): Promise<Node[]> {
  const load = () =>
    Promise.all([
      call<Reply<"getListenerHours">>("GET", `${api}/listener-hours`),
      call<Reply<"listPlays">>("GET", `${api}/plays`),
    ]);
  let reports = await load();
  const [months, plays] = [el("div"), el("div")];
  const from = el("input", { name: "from", type: "date" });
  const to = el("input", { name: "to", type: "date" });
  const form = el(
    "form",
    { class: "form" },
    el("div", { class: "slot-times" }, row("plays.from", from), row("plays.to", to)),
    el("div", { class: "form-actions" }, text("button", "plays.export", { type: "submit", class: "button strong" })),
  );

  function draw(): void {
    months.replaceChildren(monthTable(reports[0]));
    plays.replaceChildren(playTable(reports[1]));
  }

  async function download(file: string): Promise<void> {
    reports = await load(); // also renews an expired login, which the download cannot
    draw();
    await startDownload(`${api}/${file}`);
  }

  onSubmit(form, {
    transient: true,
    send: async () => {
      if (to.value !== "" && to.value < from.value) throw new Mistake(to, "plays.invalid");
      const period = query({ from: from.value || undefined, to: to.value || undefined });
      await download(`plays.csv${period}`);
    },
  });
  draw();
  document.addEventListener("shoal:language", draw);
  const failure = failureNotice();
  const exportHours = actionButton("plays.export", "", failure, () => download("listener-hours.csv"));
  const hasEstimates = reports[0].months.some(({ estimated }) => estimated);
  const hours = card(
    "listener-hours",
    "station.hours",
    text("p", "station.hours.hint", { class: "hint" }),
    months,
    text("p", "listeners.estimate.hint", { class: "hint", hidden: !hasEstimates }),
    failure,
    el("div", { class: "form-actions" }, exportHours),
  );
  const log = card("play-log", "plays.title", text("p", "plays.hint", { class: "hint" }), form, plays);
  const charts = await listenersCard(
    api,
    reports[0].months.map(({ month }) => month),
  );
  return [el("div", { class: "station-columns" }, el("div", {}, hours, charts), log)];
}
