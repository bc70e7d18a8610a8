// The answer of a hall check, and its chart.
import { el, find, refill, svg } from "../dom.ts";
import { bitRate, language, number, plural, say, t } from "../i18n.ts";
import { text } from "../studio/text.ts";
import type { Check, Limit, WeakSpot } from "./api.ts";
import { hasMeasuredWifi, judge } from "./verdict.ts";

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

function weakSpotItem(spot: WeakSpot): HTMLElement {
  const args = { name: spot.name, rate: bitRate(spot.rate), phones: countPhones(spot.phones) };
  const isTooSlow = spot.cause === "wifi" && spot.phones === 0;
  return el(
    "li",
    { class: "notice" },
    text("strong", spot.cause === "wifi" ? "hallcheck.weak.title" : "hallcheck.weak.unknown", {}, args),
    text("p", `hallcheck.weak.${isTooSlow ? "freezes" : spot.cause}`, {}, args),
    text("p", spot.cause === "wifi" ? "hallcheck.weak.remedy" : "hallcheck.weak.retry"),
  );
}

function answer({ limits }: Check, lowest: Limit, rate: number): Node[] {
  const args = { phones: countPhones(lowest.phones), rate: bitRate(rate) };
  if (!hasMeasuredWifi(limits)) return [text("span", "hallcheck.serverOnly", {}, args)];
  const cause = lowest.kind === "phones" && lowest.spot ? "phone" : lowest.kind;
  return [
    text("span", lowest.kind === "phones" ? "hallcheck.atLeast" : "hallcheck.about", {}, args),
    new Text(" "),
    text("span", `hallcheck.limit.${cause}`, {}, { name: lowest.spot }),
  ];
}

/** Answers yes or no, or asks for the number of guests if it is 0. */
function showVerdict(check: Check, guests: number): void {
  const verdict = guests > 0 ? judge(check, guests) : "ask";
  const place = find("#verdict");
  place.classList.toggle("good", verdict === "yes" || verdict === "yesExcept");
  refill(place, [verdict, guests, language()], () => [
    text("span", `hallcheck.verdict.${verdict}`, {}, { phones: countPhones(guests) }),
  ]);
}

/** Shows the result of a check, if it has one. The rate is in bit/s. */
export function showEstimate(check: Check, rate: number, guests: number): void {
  const { limits, weakSpots } = check;
  const [lowest] = limits;
  find("#estimate").hidden = !lowest;
  if (!lowest) return;
  const state = [limits, weakSpots, rate, language()];
  refill(find("#answer"), state, () => answer(check, lowest, rate));
  showVerdict(check, guests);
  refill(find("#weak-spots"), state, () => weakSpots.map(weakSpotItem));
  const largest = Math.max(1, ...limits.map((limit) => limit.phones));
  refill(find("#limits"), state, () => limits.map((limit) => bar(limit, largest)));
  say(find("#remedy"), `hallcheck.remedy.${hasMeasuredWifi(limits) ? lowest.kind : "serverOnly"}`);
  find("#margin").hidden = !hasMeasuredWifi(limits);
}
