// Chooses the day that the timeline shows, and loads it.
import { ignoreFailure } from "../api/call.ts";
import { getTimeline, type Timeline } from "../api/timeline.ts";
import { getVideo } from "../api/videos.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import type { Draft } from "./draft.ts";
import { dayOf, daysOf, type Period, periodOf, periodOfDay } from "./periods.ts";

/** Recordings within this many ms are shown together, even if they pass midnight. */
const longestWhole = 20 * 3600_000;

const recent = 48 * 3600_000; // ms

/** Loads the latest parts. The server reads each one's index, so weeks of them are loaded only if needed. */
export async function loadLatest(ref: string): Promise<Timeline> {
  const timeline = await getTimeline(ref, { from: new Date(Date.now() - recent).toISOString() });
  const video = new URLSearchParams(location.search).get("video");
  const suffices = timeline.parts.some((part) => !video || part.video === video);
  return suffices || !timeline.earlier ? timeline : getTimeline(ref);
}

function extentOf({ parts }: Timeline): Period | undefined {
  const [first, last] = [parts[0], parts.at(-1)];
  return first && last && periodOf({ start: first.start, end: last.end });
}

/** Returns the day in the URL, that of the video in the URL, the first with a proposal, or the latest. */
async function firstDay(all: Timeline): Promise<string> {
  const search = new URLSearchParams(location.search);
  const day = search.get("day") ?? "";
  if (/^\d{4}-\d\d-\d\d$/.test(day) && periodOfDay(day).start) return day;
  const video = search.get("video");
  let start = all.parts.find((part) => part.video === video)?.start;
  if (video && !start && all.earlier) {
    const older = await getVideo(video).catch(ignoreFailure); // it may have been joined into another
    start = older?.publishedAt ?? undefined;
  }
  start ??= all.proposal?.parts[0]?.start ?? all.parts.at(-1)?.start;
  return dayOf(start ? Date.parse(start) : Date.now());
}

export class Days {
  private readonly input = find<HTMLInputElement>("#day");
  private readonly recorded: string[];
  private day = "";
  /** Undefined while everything is shown. */
  private range: Period | undefined;
  private shift: number | undefined;
  private requests = 0;

  /** @param all the latest parts of the stream */
  constructor(private readonly all: Timeline) {
    this.recorded = daysOf(all.parts.map(periodOf));
  }

  /** Returns the timeline to begin with. */
  async first(): Promise<Timeline> {
    const extent = extentOf(this.all);
    if (!extent || (extent.end - extent.start <= longestWhole && !this.all.earlier)) {
      announce(extent ?? periodOfDay(dayOf(Date.now())));
      return this.all;
    }
    const day = await firstDay(this.all);
    const timeline = await this.request(periodOfDay(day));
    this.show(day, timeline);
    return timeline;
  }

  /** Lets the owner change the day of a draft. */
  connect(draft: Draft): void {
    find("#previous-day").addEventListener("click", () => void this.choose(draft, this.neighbour(-1)));
    find("#next-day").addEventListener("click", () => void this.choose(draft, this.neighbour(1)));
    this.input.addEventListener("change", () => this.input.validity.valid && void this.choose(draft, this.input.value));
  }

  /** Loads the shown range again. */
  reload(): Promise<Timeline> {
    return this.request(this.range, this.shift);
  }

  /** Loads the shown range with another proposal. Resolves to undefined if a later request has replaced this one. */
  async propose(shift: number): Promise<Timeline | undefined> {
    const request = ++this.requests;
    const timeline = await this.request(this.range, shift);
    if (request !== this.requests) return undefined;
    this.shift = shift;
    return timeline;
  }

  private request(range: Period | undefined, shift?: number): Promise<Timeline> {
    const times = range && { from: new Date(range.start).toISOString(), to: new Date(range.end).toISOString() };
    return getTimeline(this.all.stream, { ...times, ...(shift !== undefined && { shift }) });
  }

  /** Returns the nearest day with a recording. Before the latest parts, that is unknown, so it is the day before. */
  private neighbour(direction: -1 | 1): string | undefined {
    const { start, end } = periodOfDay(this.day);
    const isKnown = !this.all.earlier || this.day > (this.recorded[0] ?? "");
    if (!isKnown) return dayOf(direction < 0 ? start - 1 : end);
    if (direction > 0) return this.recorded.find((day) => day > this.day);
    return this.recorded.filter((day) => day < this.day).at(-1);
  }

  private async choose(draft: Draft, day: string | undefined): Promise<void> {
    if (!day || day === this.day) return;
    const question = { title: "timeline.leave.title", text: "timeline.leave.text", yes: "timeline.leave" } as const;
    if (draft.isEdited && !(await confirmed(question))) {
      this.input.value = this.day;
      return;
    }
    const request = ++this.requests;
    try {
      const timeline = await this.request(periodOfDay(day));
      if (request !== this.requests) return;
      showFailure(find("#failure"), undefined);
      history.replaceState(null, "", `?day=${day}`);
      this.show(day, timeline);
      draft.replace(timeline);
      draft.select(0);
    } catch (error) {
      this.input.value = this.day;
      showFailure(find("#failure"), error, () => void this.choose(draft, day));
    }
  }

  private show(day: string, timeline: Timeline): void {
    const period = periodOfDay(day);
    const extent = extentOf(timeline) ?? period;
    this.day = day;
    this.shift = undefined;
    // When a part that passes midnight is split, all of its pieces stay on the page.
    this.range = { start: Math.min(period.start, extent.start + 1), end: Math.max(period.end, extent.end - 1) };
    this.input.value = day;
    find("#days").hidden = false;
    find("#previous-day").setAttribute("aria-disabled", String(!this.neighbour(-1)));
    find("#next-day").setAttribute("aria-disabled", String(!this.neighbour(1)));
    announce(period);
  }
}

/** A station's archive starts from the period that is shown. */
function announce({ start, end }: Period): void {
  const detail = { from: new Date(start), to: new Date(end) };
  document.dispatchEvent(new CustomEvent("shoal:timeline-day", { detail }));
}
