// What boot.ts shares with a page's other scripts.

export const reloadEvent = "shoal:reload";
export const socketProtocol = "qmux-01.moq-lite-05";
/** The page reports its viewer itself, and chooses where its subscriptions start. */
export const sessionQuery = "heartbeat=1&start=1";
/** Above this, a move from WebTransport to WebSocket would take longer than the smallest buffer lasts. In s. */
export const maxWebTransportRoundTrip = 0.04;

export const hasMediaSource = () => "MediaSource" in window || "ManagedMediaSource" in window;

export const pageTiming = () =>
  performance.getEntriesByType("navigation")[0] as PerformanceNavigationTiming | undefined;

/** How long the server took to answer the page's request, in ms. The round trip is at most as long. */
export function responseTime(): number | undefined {
  const page = pageTiming();
  return page && page.responseStart - page.requestStart;
}

/** The connection that was opened before the scripts had loaded. */
export interface Early {
  /** With preload, the server has been asked to send the main tracks at once. */
  push?: { url: string; socket: WebSocket; messages: MessageEvent[]; preload: boolean };
}

declare global {
  var shoalEarly: Early | undefined;
}

/** Returns the early WebSocket, once, if it leads to url and has not failed. Otherwise it closes it. */
export function takeSocket(url?: string): Early["push"] {
  const push = globalThis.shoalEarly?.push;
  delete globalThis.shoalEarly?.push;
  if (!push) return undefined;
  const { socket } = push;
  if (push.url === url && socket.readyState <= socket.OPEN) return push;
  if (socket.readyState === socket.CONNECTING)
    socket.onopen = () => socket.close(); // or the browser logs an error
  else socket.close();
  return undefined;
}

/** Loads a viewer's page again once the server responds, because a script that it needs has failed. */
export function reloadViewerPage(): void {
  // The studio also has a player, but may be broadcasting.
  if (document.body.matches(".watching, .embedded")) dispatchEvent(new Event(reloadEvent));
}
