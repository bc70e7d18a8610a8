// The times that no part has media of.
import type { Timeline } from "../api/timeline.ts";
import { type Period, periodOf } from "./periods.ts";

export interface Gap extends Period {
  label: "timeline.gap" | "timeline.dropout";
}

/** Returns the gaps and a station's dropouts, in order. */
export function gapsOf({ gaps, dropouts }: Pick<Timeline, "gaps" | "dropouts">): Gap[] {
  return [
    ...gaps.map((gap): Gap => ({ ...periodOf(gap), label: "timeline.gap" })),
    ...dropouts.map((dropout): Gap => ({ ...periodOf(dropout), label: "timeline.dropout" })),
  ].sort((a, b) => a.start - b.start);
}
