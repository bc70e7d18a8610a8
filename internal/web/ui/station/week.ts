// Where the entries of a weekly schedule lie in the week. Days count from 1 for Monday.

export const weekdays = [1, 2, 3, 4, 5, 6, 7];
export const minutesPerDay = 24 * 60;

export interface Period {
  days: number[];
  start: string;
  end: string;
}

/** The part of an entry that lies within one day. Its times are minutes since midnight. */
export interface Block<T> {
  slot: T;
  index: number;
  day: number;
  from: number;
  to: number;
}

/** @param time as HH:MM */
export function minutes(time: string): number {
  return Number(time.slice(0, 2)) * 60 + Number(time.slice(3));
}

export function fullHour(hour: number): string {
  return `${String(hour % 24).padStart(2, "0")}:00`;
}

/** Formats a time, given as HH:MM, with the locale's 12 or 24 hours. */
export function localClock(time: string, locale: string): string {
  return new Date(minutes(time) * 60_000).toLocaleTimeString(locale, { timeStyle: "short", timeZone: "UTC" });
}

/** Splits the entries at midnight, and sorts the parts by time. */
export function blocksOf<T extends Period>(slots: T[]): Block<T>[] {
  const blocks = slots.flatMap((slot, index) => {
    const [from, to] = [minutes(slot.start), minutes(slot.end)];
    return slot.days.flatMap((day) =>
      to > from
        ? [{ slot, index, day, from, to }]
        : [
            { slot, index, day, from, to: minutesPerDay },
            { slot, index, day: (day % 7) + 1, from: 0, to },
          ],
    );
  });
  return blocks.filter((b) => b.to > b.from).sort((a, b) => a.day - b.day || a.from - b.from || b.to - a.to);
}

export function dayName(day: number, locale: string, weekday: "short" | "long" = "short"): string {
  return new Intl.DateTimeFormat(locale, { weekday, timeZone: "UTC" }).format(Date.UTC(2024, 0, day)); // the 1st was a Monday
}

/** Returns the day and the minutes since midnight in a time zone. It throws if the browser lacks the zone. */
export function placeInWeek(date: Date, timeZone: string): { day: number; minute: number } {
  const format = (options: Intl.DateTimeFormatOptions) => date.toLocaleString("en-GB", { timeZone, ...options });
  return {
    day: weekdays.find((day) => dayName(day, "en-GB") === format({ weekday: "short" })) ?? 1,
    minute: minutes(format({ hour: "2-digit", minute: "2-digit", hourCycle: "h23" })),
  };
}

const hourHeight = 1; // rem
const minBlockHeight = 1.6; // rem

/**
 * Returns the distance of each minute from the grid's top, in rem, up to and including 24:00. Time is
 * stretched only within a block that would be too short for its name.
 */
export function minuteOffsets(blocks: { from: number; to: number }[]): number[] {
  const heights = new Array<number>(minutesPerDay).fill(hourHeight / 60);
  const shortestFirst = [...blocks].sort((a, b) => a.to - a.from - (b.to - b.from));
  for (const { from, to } of shortestFirst) {
    const own = heights.slice(from, to);
    const missing = minBlockHeight - own.reduce((sum, height) => sum + height, 0);
    if (missing > 0) heights.splice(from, own.length, ...own.map((height) => height + missing / own.length));
  }
  const offsets = [0];
  for (const height of heights) offsets.push((offsets.at(-1) ?? 0) + height);
  return offsets;
}
