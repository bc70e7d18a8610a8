// The event report (/my/event-report): each talk's live audience, as a table with bars.
import { offerArchive, replaysOf } from "../afterwards/download.ts";
import { highestPeak, minutes, roomOptions, totals } from "../afterwards/figures.ts";
import { missingNotices } from "../afterwards/missing.ts";
import { type AiredTalk, getReport, isTalk, type ReportFilter, reportCsvUrl } from "../api/afterwards.ts";
import { el, find } from "../dom.ts";
import { checkDownload } from "../download.ts";
import { showFailure } from "../failure.ts";
import { number, time } from "../i18n.ts";
import { markBadge } from "../review/mark.ts";
import { startMyPage } from "./common.ts";

await startMyPage();
const form = find<HTMLFormElement>("#report-filter");
const rooms = find<HTMLSelectElement>("#report-room");
let talks: AiredTalk[] = [];
let requests = 0;

function readFilter(): ReportFilter {
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  const value = (id: string) => find<HTMLInputElement>(id).value;
  return { room: rooms.value, from: value("#report-from"), to: value("#report-to"), timeZone };
}

const csv = checkDownload(find("#report-csv"));

async function load(): Promise<void> {
  const request = ++requests;
  const filter = readFilter();
  try {
    const report = await getReport(filter);
    if (request !== requests) return;
    talks = report.talks.filter(isTalk);
    if (rooms.length === 1) rooms.append(...roomOptions(talks));
    find("#missing-talks").replaceChildren(...missingNotices(report.withoutReplay));
    find("#report-truncated").hidden = !report.truncated;
    csv.href = reportCsvUrl(filter);
    csv.hidden = report.truncated || talks.length === 0;
    showFailure(find("#failure"), undefined);
    draw();
  } catch (error) {
    showFailure(find("#failure"), error, () => void load());
  }
}

function barCell(label: string, value: number, highest: number): HTMLElement {
  const bar = el("span", { class: "report-bar" });
  bar.style.width = `${(100 * value) / Math.max(highest, 1)}%`;
  return el("td", {}, label, bar);
}

function draw(): void {
  find("#report-none").hidden = talks.length > 0;
  find("#report-result").hidden = talks.length === 0;
  find("#download-all").hidden = replaysOf(talks).length === 0;
  find("#report-totals").replaceChildren(...totals(talks));
  const peak = highestPeak(talks);
  const longest = Math.max(0, ...talks.map((talk) => talk.watched ?? 0));
  const rows = talks.map((talk) => {
    const replay = talk.replays[0];
    const title = el(
      replay ? "a" : "span",
      { class: "row-name", dir: "auto", href: replay && `/w/${replay.uuid}` },
      talk.title,
    );
    const details = [talk.speakers, talk.roomName, time(new Date(talk.start))].filter(Boolean).join(" · ");
    return el(
      "tr",
      {},
      el("th", { scope: "row" }, title, el("p", { class: "hint" }, details), ...markBadge(...talk.replays)),
      barCell(number(talk.peak), talk.peak, peak),
      barCell(minutes(talk.watched), talk.watched ?? 0, longest),
    );
  });
  find("#report-talks").replaceChildren(...rows);
}

form.addEventListener("change", () => void load());
find("#download-all").addEventListener("click", () => void offerArchive(replaysOf(talks)));
document.addEventListener("shoal:language", draw);
await load();
