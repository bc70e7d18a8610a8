// The audience figures that the ended room and the event report share.
import type { AiredTalk } from "../api/afterwards.ts";
import { el } from "../dom.ts";
import { type Key, number } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/afterwards.ts";

/** Formats seconds as minutes. Null stands for a time that was not counted. */
export function minutes(seconds: number | null): string {
  if (seconds === null) return "–";
  if (seconds > 0 && seconds < 30) return `<${number(1)}`;
  return number(Math.round(seconds / 60));
}

export const highestPeak = (talks: AiredTalk[]) => Math.max(0, ...talks.map((talk) => talk.peak));

/** Returns the entries of a description list. */
export function totals(talks: AiredTalk[]): HTMLElement[] {
  const entry = (key: Key, value: string) => el("div", {}, text("dt", key), el("dd", {}, value));
  const watched = talks.reduce((sum, talk) => sum + (talk.watched ?? 0), 0);
  const isComplete = talks.every((talk) => talk.watched !== null);
  return [
    entry("after.talks", number(talks.length)),
    entry("after.highestPeak", number(highestPeak(talks))),
    entry("after.watched", minutes(isComplete ? watched : null)),
  ];
}

/** Returns an option for each room. */
export function roomOptions(talks: AiredTalk[]): HTMLOptionElement[] {
  const rooms = new Map(talks.map((talk) => [talk.room, talk.roomName]));
  return [...rooms].map(([uuid, name]) => el("option", { value: uuid }, name));
}
