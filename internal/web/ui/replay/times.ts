// Times in the trim editor, in milliseconds.

/** Parses "90", "1:30", "1:02:03" or "1:30.5". */
export function parseTime(text: string): number | undefined {
  const parts = text.trim().replace(",", ".");
  if (!/^\d+(:[0-5]?\d){0,2}(\.\d+)?$/.test(parts)) return undefined;
  return Math.round(parts.split(":").reduce((sum, part) => sum * 60 + Number(part), 0) * 1000);
}

/** Returns the index of the point that is closest to a time. */
export function nearest(points: number[], time: number): number {
  let best = 0;
  for (const [i, point] of points.entries())
    if (Math.abs(point - time) < Math.abs((points[best] ?? 0) - time)) best = i;
  return best;
}

export type Edge = "start" | "end";

/** A player that shows the first or last frame of a selection is this far inside it. */
export const frameInset = 2;

/** Returns the point for an edge that keeps nothing beyond a time, or else the point that keeps least. */
export function inward(points: number[], time: number, edge: Edge): number {
  const slack = 2 * frameInset;
  if (edge === "start") return points.find((point) => point >= time - slack) ?? points.at(-1) ?? 0;
  return points.filter((point) => point <= time + slack).at(-1) ?? points[0] ?? 0;
}
