// Periods by the clock, and positions in a part's media. All times are in milliseconds. Pure.

/** It includes start, but not end. */
export interface Period {
  start: number;
  end: number;
}

interface Dated {
  start: string;
  end: string;
}

interface Media {
  spans: (Dated & { offset: number })[];
}

export const periodOf = ({ start, end }: Dated): Period => ({ start: Date.parse(start), end: Date.parse(end) });

export const overlaps = (a: Period, b: Period) => a.start < b.end && b.start < a.end;

export const contains = ({ start, end }: Period, time: number) => start <= time && time < end;

/** Returns the position of a time in the media. A time in a gap gets the position that follows the gap. */
export function positionOf({ spans }: Media, time: number): number {
  const span = spans.find((span) => time < Date.parse(span.end)) ?? spans.at(-1);
  if (!span) return 0;
  const { start, end } = periodOf(span);
  return span.offset + Math.min(Math.max(time, start), end) - start;
}

export function timeOf({ spans }: Media, position: number): number {
  const span = spans.filter((span) => span.offset <= position).at(-1) ?? spans[0];
  return span ? Date.parse(span.start) + position - span.offset : 0;
}

/** Returns how much of a period has media. */
export function recordedIn(parts: Media[], period: Period): number {
  const spans = parts.flatMap((part) => part.spans.map(periodOf)).filter((span) => overlaps(span, period));
  return spans.reduce((sum, span) => sum + Math.min(span.end, period.end) - Math.max(span.start, period.start), 0);
}

/** Returns the day of a time in the browser's zone, as YYYY-MM-DD. */
export function dayOf(time: number): string {
  const offset = new Date(time).getTimezoneOffset() * 60_000;
  return new Date(time - offset).toISOString().slice(0, 10);
}

/** A day has 23 or 25 hours when the clocks change. */
export function periodOfDay(day: string): Period {
  const date = new Date(`${day}T00:00`);
  const start = date.getTime();
  return { start, end: date.setDate(date.getDate() + 1) };
}

/** Lists the days that periods touch, in order. */
export function daysOf(periods: Period[]): string[] {
  const days = new Set<string>();
  for (const { start, end } of periods) {
    for (let time = start; time < end; time = periodOfDay(dayOf(time)).end) days.add(dayOf(time));
  }
  return [...days].sort();
}
