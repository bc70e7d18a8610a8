// What the player knows about the link to the server before playback starts. It never leaves the browser.
import { remember, remembered } from "../../i18n.ts";

/** margin is Margin.learned, and congested is 1 if WebTransport could not keep up. */
type Finding = "margin" | "congested";

/** In ms. By the next day, the device is probably somewhere else. */
const lifetime = 12 * 3600_000;

/** Wi-Fi and cellular are kept apart where the browser tells which is in use. */
const keyOf = (name: Finding) => `shoal.link.${Reflect.get(navigator, "connection")?.type ?? "any"}.${name}`;

export function saveFinding(name: Finding, value: number): void {
  remember(keyOf(name), `${value.toFixed(2)} ${Date.now()}`);
}

export function loadFinding(name: Finding): number | undefined {
  const [value = -1, at = 0] = remembered(keyOf(name))?.split(" ").map(Number) ?? [];
  return value >= 0 && Math.abs(Date.now() - at) < lifetime ? value : undefined;
}

/** The extra time that a distant or busy server gets to start a stream, in ms: about 12 round trips. */
export function startAllowance(): number {
  const [page] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  return page ? Math.min(12 * (page.responseStart - page.requestStart), 4000) : 0;
}
