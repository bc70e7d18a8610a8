// The times at which a recording can be cut, so that the player shows the frame that a part will start with.
import { getTrim } from "../api/sharing.ts";
import type { Part } from "../api/timeline.ts";
import { type Period, timeOf } from "./periods.ts";

const cache = new Map<string, Promise<number[]>>();

function keyframesOf(part: Part): Promise<number[]> {
  const key = [part.video, part.start, part.end].join();
  const cached = cache.get(key);
  if (cached) return cached;
  const loading = getTrim(part.video).then(({ starts }) => starts.map((start) => timeOf(part, Math.round(start))));
  cache.set(key, loading);
  loading.catch(() => cache.delete(key)); // the caller reports it
  return loading;
}

/** A cut at the very edge of a period would leave a piece without media. In ms. */
const margin = 200;

/** Returns the times inside a period at which the parts can be cut. */
export async function cutPoints(parts: Part[], { start, end }: Period): Promise<number[]> {
  const points = await Promise.all(parts.map(keyframesOf));
  return points.flat().filter((point) => start + margin < point && point < end - margin);
}
