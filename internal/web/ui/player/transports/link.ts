// What the player knows about the link to the server before playback starts. It never leaves the browser.
import { pageTiming, responseTime } from "../../early.ts";
import { remember, remembered } from "../../i18n.ts";

/** margin is Margin.learned, and congested is 1 if WebTransport was blocked or could not keep up. */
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
  return Math.min(12 * (responseTime() ?? 0), 4000);
}

/** Whether the page came over HTTP/2 or later, which Apple's own player needs for LL-HLS. */
export function overHttp2(): boolean {
  return /^h[23]/.test(pageTiming()?.nextHopProtocol ?? "");
}

/** What a transport is chosen by. Times are in s, and Infinity if they are unknown. */
export interface Link {
  /** The browser has a working WebTransport. */
  webTransport: boolean;
  congested: boolean;
  roundTrip: number;
  /** The margin that earlier playback has needed. */
  margin: number;
}

export function describeLink(webTransport: boolean): Link {
  return {
    webTransport,
    congested: !!loadFinding("congested"),
    roundTrip: (responseTime() ?? Infinity) / 1000,
    margin: loadFinding("margin") ?? Infinity,
  };
}
