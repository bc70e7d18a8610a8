// Runs inline at the top of every page, so it must stay small. It loads the page again if a script or the stylesheet
// fails, and opens a live stream's socket. Pages must also work without it, since a proxy's policy may block it.
import { sessionKey } from "./api/session-key.ts";
import {
  type Early,
  hasMediaSource,
  maxWebTransportRoundTrip,
  reloadEvent,
  responseTime,
  sessionQuery,
  socketProtocol,
} from "./early.ts";

/** In ms. Both double with each attempt, so that a slow link or a lasting fault does not cause a loop. */
const firstDelay = 250;
const loadTimeout = 15_000;
const requestTimeout = 8000;
/** Attempts are forgotten after this long, in ms. */
const memory = 600_000;
/** A page that took this long suggests a busy server or a full line, where media would delay the scripts. In ms. */
const congestedResponse = 500;

// Unlike storage, the history is also available in a frame on another site.
const previous: { count: number; at: number } | undefined = history.state?.reloads;
const count = previous && Date.now() - previous.at < memory ? previous.count : 0;
const backoff = 2 ** Math.min(count, 7);
let reloading = false;

/** Browsers remember that a module has failed until the page is replaced. Files that did arrive stay in the cache. */
async function reload(stillNeeded = () => true): Promise<void> {
  if (reloading) return;
  reloading = true;
  for (let delay = firstDelay * backoff; ; delay = 1000) {
    await new Promise((resolve) => setTimeout(resolve, delay * (1 + Math.random())));
    if (await reachable()) break; // otherwise the browser's error page would replace this one
  }
  reloading = false;
  if (!stillNeeded()) return;
  history.replaceState({ ...history.state, reloads: { count: count + 1, at: Date.now() } }, "");
  location.reload();
}

function reachable(): Promise<boolean> {
  return fetch(location.href, { method: "HEAD", cache: "no-store", signal: AbortSignal.timeout(requestTimeout) }).then(
    ({ headers }) => headers.has("Content-Language"), // a page of the node, and not a proxy's error
    () => false,
  );
}

/** Whether the player will choose the WebSocket, and soon, as far as the browser knows. See mayPreload in boot.go. */
function shouldPreload(): boolean {
  try {
    if (localStorage.getItem(sessionKey)) return false; // a user's player does not use the page's status
  } catch {
    // A frame without storage has no login either.
  }
  const wait = responseTime() ?? 0;
  const isDistant = wait > 1000 * maxWebTransportRoundTrip && wait < congestedResponse;
  return isDistant && hasMediaSource() && !document.hidden && !location.search.includes("transport=");
}

function connect(path: string, preload: boolean): Early {
  const url = location.origin + path;
  const query = `${sessionQuery}&jitter=1&early=1${preload ? "&preload=1" : ""}`;
  const socket = new WebSocket(`${url.replace("http", "ws")}?${query}`, socketProtocol);
  const messages: MessageEvent[] = [];
  socket.binaryType = "arraybuffer";
  socket.onmessage = (message) => messages.push(message);
  return { push: { url, socket, messages, preload } };
}

let loaded = false;
const required = 'script[src^="/assets/"], link[rel=stylesheet][href^="/assets/"]';
addEventListener("error", ({ target }) => target instanceof Element && target.matches(required) && reload(), true);
addEventListener(reloadEvent, () => reload());
addEventListener("DOMContentLoaded", () => {
  loaded = true;
});
setTimeout(() => loaded || reload(() => !loaded), loadTimeout * backoff);

const { push, preload } = document.currentScript?.dataset ?? {};
if (push) globalThis.shoalEarly = connect(push, preload !== undefined && shouldPreload());
