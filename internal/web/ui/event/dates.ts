// Derives an event's dates from the programs and start times of its public streams.
import type { Live } from "../api/lives.ts";

type Stream = Partial<Pick<Live, "lineup" | "scheduledAt">>;

/** Times are in ms. Without a program, there is only a start time. */
export interface EventDates<T> {
  start: number;
  end?: number;
  rooms: T[];
}

/** As collections.EventGap on the server. */
const eventGap = 48 * 3_600_000;

function programs<T extends Stream>(streams: T[]): Required<EventDates<T>>[] {
  const periods = streams.flatMap((room) =>
    room.lineup?.start ? [{ start: Date.parse(room.lineup.start), end: Date.parse(room.lineup.end), room }] : [],
  );
  const events: Required<EventDates<T>>[] = [];
  for (const { start, end, room } of periods.sort((a, b) => a.start - b.start)) {
    const last = events.at(-1);
    if (last && start - last.end <= eventGap) {
      last.end = Math.max(last.end, end);
      last.rooms.push(room);
    } else events.push({ start, end, rooms: [room] });
  }
  return events;
}

/** Returns the current or next program, or else the next start time, or else the last program. */
export function eventDates<T extends Stream>(streams: T[], now: number): EventDates<T> | undefined {
  const events = programs(streams);
  const current = events.find(({ end, rooms }) => end > now || rooms.some((room) => room.lineup?.now));
  if (current) return current;
  const startOf = (stream: T) => Date.parse(stream.scheduledAt ?? "");
  const scheduled = streams.filter((stream) => startOf(stream) > now);
  if (scheduled.length === 0) return events.at(-1);
  const start = Math.min(...scheduled.map(startOf));
  return { start, rooms: scheduled.filter((stream) => startOf(stream) - start <= eventGap) };
}
