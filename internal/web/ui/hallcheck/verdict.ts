import type { Check } from "./api.ts";

export type Verdict = "yes" | "yesExcept" | "no" | "noEvidence" | "serverOnly";

/** Reports whether phones have measured the network. A browser on the server's own computer cannot. */
export function hasMeasuredWifi(limits: Check["limits"]): boolean {
  return limits.some((limit) => limit.kind !== "cpu");
}

/** Answers whether the hall carries a number of guests. */
export function judge({ limits, weakSpots }: Pick<Check, "limits" | "weakSpots">, guests: number): Verdict {
  const exceeded = limits.filter((limit) => limit.phones < guests);
  // A limit of the kind "phones" is only a lower bound.
  if (exceeded.some((limit) => limit.kind !== "phones")) return "no";
  if (exceeded.length > 0) return "noEvidence";
  if (!hasMeasuredWifi(limits)) return "serverOnly";
  return weakSpots.some((spot) => spot.phones < guests) ? "yesExcept" : "yes";
}
