// An event's dates and rooms, as the banner and the poster show them.
import { type Live, privacy } from "../api/lives.ts";
import { dateLocale, t } from "../i18n.ts";
import { byRoom, hasEnded } from "../rooms/state.ts";
import "../words/archive.ts";
import { eventDates } from "./dates.ts";

export function dateRange(start: number | string, end: number | string): string {
  const format = new Intl.DateTimeFormat(dateLocale(), { day: "numeric", month: "long", year: "numeric" });
  return format.formatRange(new Date(start), new Date(end));
}

/** Joins lists of streams. A later list has the newer state. */
export function mergeStreams(...lists: Live[][]): Live[] {
  return [...new Map(lists.flat().map((stream) => [stream.uuid, stream])).values()];
}

/** Uses only public streams, because an owner's lists have the others too. */
export function summarizeEvent(streams: Live[]): { name: string; dates: string; rooms: Live[] } {
  const listed = streams.filter((stream) => stream.privacy === privacy.public).sort(byRoom);
  const event = eventDates(listed, Date.now());
  if (!event) return { name: "", dates: "", rooms: listed.filter((stream) => !hasEnded(stream)) };
  const rooms = event.rooms.sort(byRoom);
  if (event.end === undefined) {
    const time = new Date(event.start).toLocaleString(dateLocale(), { dateStyle: "full", timeStyle: "short" });
    return { name: "", dates: t("archive.nextStream", { time }), rooms };
  }
  const lastMoment = Math.max(event.start, event.end - 1); // an end at midnight adds no day
  const name = rooms.find(({ lineup }) => lineup?.event)?.lineup?.event ?? "";
  return { name, dates: dateRange(event.start, lastMoment), rooms };
}
