// Places one day's talks on a grid with a column for each room. Times are in ms.

export interface Slot {
  start: number;
  end: number;
  column: number;
}

/**
 * Returns the slots in order of their start, so that none hides another in its room. A slot ends when
 * the next one starts, and slots with the same start follow each other.
 */
export function withoutOverlaps<T extends Slot>(slots: T[]): T[] {
  const sorted = slots.map((slot) => ({ ...slot })).sort((a, b) => a.start - b.start || a.column - b.column);
  const latest = new Map<number, T>();
  for (const slot of sorted) {
    const previous = latest.get(slot.column);
    if (previous) {
      slot.start = Math.max(slot.start, previous.start + 1);
      previous.end = Math.min(previous.end, slot.start);
    }
    slot.end = Math.max(slot.end, slot.start + 1);
    latest.set(slot.column, slot);
  }
  return sorted;
}

/** Returns the times of the grid's lines. */
export function gridLines(slots: Slot[]): number[] {
  return [...new Set(slots.flatMap(({ start, end }) => [start, end]))].sort((a, b) => a - b);
}

/** Returns the index of a time's row and the elapsed fraction of that row, if the grid includes the time. */
export function locate(lines: number[], time: number): { row: number; fraction: number } | undefined {
  const row = lines.findIndex((line) => line > time) - 1;
  const [from, to] = [lines[row], lines[row + 1]];
  if (from === undefined || to === undefined) return undefined;
  return { row, fraction: (time - from) / (to - from) };
}
