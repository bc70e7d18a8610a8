// What the archive has of a range: a bar, a sentence and the list of gaps.
import type { Reply } from "../api/types.ts";
import { el } from "../dom.ts";
import { bytes, clock, day, number, span } from "../i18n.ts";
import { text } from "../studio/text.ts";

export type Coverage = Reply<"getArchiveRange">;
type Gap = Coverage["gaps"][number];

const maxListedGaps = 100;
/** A longer list of gaps starts collapsed. */
const maxOpenGaps = 5;

export function moment(time: string | Date): string {
  const date = new Date(time);
  return `${day(date)}, ${clock(date)}`;
}

const secondsOf = ({ start, end }: Gap) => (Date.parse(end) - Date.parse(start)) / 1000;
const sum = (numbers: number[]) => numbers.reduce((total, n) => total + n, 0);

function bar({ files, gaps }: Coverage, from: Date, to: Date): HTMLElement {
  const share = (time: string) =>
    Math.min(Math.max((Date.parse(time) - from.getTime()) / (to.getTime() - from.getTime()), 0), 1) * 100;
  const block = (kind: string, { start, end }: { start: string; end: string }) => {
    const node = el("span", { class: kind });
    node.style.left = `${share(start)}%`;
    node.style.width = `${share(end) - share(start)}%`;
    return node;
  };
  const blocks = [...files.map((file) => block("recorded", file)), ...gaps.map((gap) => block("gap", gap))];
  return el("div", { class: "archive-bar", "aria-hidden": "true" }, ...blocks);
}

function gapList(gaps: Gap[]): HTMLElement {
  const items = gaps
    .slice(0, maxListedGaps)
    .map((gap) =>
      text("li", `aircheck.gap.${gap.reason}`, {}, { start: moment(gap.start), length: span(secondsOf(gap)) }),
    );
  if (gaps.length > maxListedGaps)
    items.push(text("li", "aircheck.gaps.more", {}, { n: number(gaps.length - maxListedGaps) }));
  const summary = text(
    "summary",
    "aircheck.gaps",
    {},
    { n: number(gaps.length), length: span(sum(gaps.map(secondsOf))) },
  );
  return el(
    "details",
    { id: "archive-gaps", class: "more", open: gaps.length <= maxOpenGaps },
    summary,
    el("ul", {}, ...items),
  );
}

/** Returns the sentence that sums a range up. */
export function summary({ files, gaps }: Coverage): HTMLElement {
  if (files.length === 0) return text("p", "aircheck.empty");
  const length = span(sum(files.map((file) => file.duration)) / 1000);
  const size = bytes(sum(files.map((file) => file.bytes)));
  return text("p", gaps.length > 0 ? "aircheck.partial" : "aircheck.complete", {}, { length, size });
}

export function details(coverage: Coverage, from: Date, to: Date): HTMLElement[] {
  const nodes = [bar(coverage, from, to)];
  if (coverage.gaps.length > 0) nodes.push(gapList(coverage.gaps));
  if (coverage.files.length > 1) nodes.push(text("p", "aircheck.formats", { class: "hint" }));
  if (coverage.trimmed > 0)
    nodes.push(text("p", "aircheck.trimmed", { class: "hint" }, { length: span(coverage.trimmed / 1000) }));
  return nodes;
}
