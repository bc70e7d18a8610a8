// The date under a title. It is apart from card.ts, so that the watch page can load the cards later.
import type { Live } from "./api/lives.ts";
import { titleDate } from "./dated-title.ts";
import { day, hush, say, time } from "./i18n.ts";
import { hasEnded } from "./rooms/state.ts";
import "./words/site.ts";

/** Writes when a stream starts, started or ended, or the day of a video. */
export function sayWhen(node: HTMLElement, live: Pick<Live, "name" | "state" | "startedAt"> & Partial<Live>): void {
  const { state, startedAt, scheduledAt, endedAt } = live;
  const date = live.talk?.date ?? startedAt;
  if (live.datedTitle) say(node, "card.day", { day: titleDate(live) });
  else if (state === "replay" && date) say(node, "card.day", { day: day(new Date(date)) });
  else if (scheduledAt) say(node, "card.starts", { time: time(new Date(scheduledAt)) });
  else if (endedAt) say(node, "card.ended", { time: time(new Date(endedAt)) });
  else if (state === "waiting") say(node, "card.never");
  else if (startedAt && !hasEnded(live)) say(node, "card.since", { time: time(new Date(startedAt)) });
  else hush(node);
}
