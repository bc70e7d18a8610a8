// How guests' pages name and order the states of streams.
import type { Live, TalkSummary } from "../api/lives.ts";

type Stream = Pick<Live, "state"> & Partial<Live>;

export function isOnAir({ state }: Stream): boolean {
  return state === "live" || state === "interrupted";
}

/** A lost source is not a break: the event may well continue in the room. */
export function isOnBreak(stream: Stream | undefined): boolean {
  return !!stream?.onBreak && !stream.sourceLost;
}

/** A permanent stream waits again after each broadcast, but is upcoming only if it has a new start time. */
export function hasEnded({ state, endedAt, scheduledAt }: Stream): boolean {
  return !scheduledAt && (state === "ended" || (state === "waiting" && !!endedAt));
}

/** An hour after a permanent stream's end, a visitor has more likely come early for its next broadcast. */
export function isBetweenBroadcasts(stream: Stream | undefined): boolean {
  const hour = 3_600_000;
  if (!stream?.permanent || !stream.endedAt || !hasEnded(stream)) return false;
  return stream.state === "waiting" || Date.now() - Date.parse(stream.endedAt) > hour;
}

export function stateName(stream: Stream): Live["state"] | "break" {
  if (isOnBreak(stream)) return "break";
  return hasEnded(stream) ? "ended" : stream.state;
}

/** An ended room announces a talk only if its time is still to come, as on the next day of a conference. */
export function nextTalk(stream: Stream, next: TalkSummary | null | undefined): TalkSummary | null {
  if (!next || (hasEnded(stream) && Date.parse(next.start) < Date.now())) return null;
  return next;
}

/** The order of creation, which the watch page and All rooms also use. */
export function byRoom(a: Stream, b: Stream): number {
  return (a.order ?? 0) - (b.order ?? 0);
}

/** Rooms with a program keep their order. Other streams follow by their start time, if they have one. */
function byStart(a: Stream, b: Stream): number {
  const rank = ({ lineup, scheduledAt }: Stream) => {
    if (lineup) return 0;
    return scheduledAt ? Date.parse(scheduledAt) : Number.MAX_SAFE_INTEGER;
  };
  return rank(a) - rank(b) || byRoom(a, b);
}

export function groupByState<T extends Stream>(streams: T[]): { onAir: T[]; upcoming: T[]; ended: T[] } {
  return {
    onAir: streams.filter(isOnAir).sort(byRoom),
    upcoming: streams.filter((stream) => !isOnAir(stream) && !hasEnded(stream)).sort(byStart),
    ended: streams.filter(hasEnded).sort(byRoom),
  };
}
