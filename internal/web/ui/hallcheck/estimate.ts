// The answer of a hall check, and its chart.
import { el, find, refill, svg } from "../dom.ts";
import { bitRate, language, number, plural, say, t } from "../i18n.ts";
import { text } from "../studio/text.ts";
import type { Limit } from "./api.ts";

const countPhones = (n: number): string => t(plural("hallcheck.phones", n), { n: number(n) });

function bar({ kind, phones }: Limit, largest: number): HTMLElement {
  const width = `${Math.max(1, (100 * phones) / largest)}%`;
  return el(
    "li",
    {},
    text("span", kind === "cpu" ? "hallcheck.cpu" : "hallcheck.wifi"),
    el("strong", {}, kind === "phones" && "≥ ", countPhones(phones)),
    svg("svg", { "aria-hidden": "true" }, svg("rect", { width, height: "100%" })),
  );
}

/** Shows the limits, of which the first is the lowest. The rate is in bit/s. */
export function showEstimate(limits: Limit[], rate: number): void {
  const [lowest] = limits;
  find("#estimate").hidden = !lowest;
  if (!lowest) return;
  const state = [limits, rate, language()];
  const cause = lowest.kind === "phones" && lowest.spot ? "phone" : lowest.kind;
  const args = { phones: countPhones(lowest.phones), rate: bitRate(rate) };
  refill(find("#answer"), state, () => [
    text("span", lowest.kind === "phones" ? "hallcheck.atLeast" : "hallcheck.about", {}, args),
    new Text(" "),
    text("span", `hallcheck.limit.${cause}`, {}, { name: lowest.spot }),
  ]);
  const largest = Math.max(1, ...limits.map((limit) => limit.phones));
  refill(find("#limits"), state, () => limits.map((limit) => bar(limit, largest)));
  say(find("#remedy"), `hallcheck.remedy.${lowest.kind}`);
}
