import { bitRate } from "../i18n.ts";
import { text } from "../studio/text.ts";
import type { Spot } from "./api.ts";

/** Describes what has been measured at a spot so far. */
export function spotResult({ alone, together }: Spot): HTMLElement {
  const args = { alone: bitRate(alone), together: bitRate(together) };
  if (together > 0) return text("span", "hallcheck.spot.both", {}, args);
  return text("span", alone > 0 ? "hallcheck.spot.alone" : "hallcheck.spot.ready", {}, args);
}
