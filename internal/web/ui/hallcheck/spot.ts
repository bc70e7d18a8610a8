import { el } from "../dom.ts";
import { bitRate } from "../i18n.ts";
import { text } from "../studio/text.ts";
import type { Check, Spot } from "./api.ts";

/** Describes what has been measured at a spot so far. */
export function spotResult({ alone, together, excluded }: Spot): HTMLElement {
  const args = { alone: bitRate(alone), together: bitRate(together) };
  if (excluded) return text("span", `hallcheck.spot.${excluded}`, {}, args);
  if (together > 0) return text("span", "hallcheck.spot.both", {}, args);
  return text("span", alone > 0 ? "hallcheck.spot.alone" : "hallcheck.spot.ready", {}, args);
}

/** Lists the phones that have joined, and then those that cannot. */
export function spotItems({ spots, unconnected }: Check): HTMLElement[] {
  const item = (name: string, result: HTMLElement) => el("li", {}, el("strong", { dir: "auto" }, name), result);
  return [
    ...spots.map((spot) => item(spot.name, spotResult(spot))),
    ...unconnected
      .filter((phone) => !phone.recovered)
      .map((phone) => item(phone.name, text("span", "hallcheck.spot.unconnected"))),
  ];
}
