// Runs inline at the top of every page, so it must stay small. It loads the page again if a script or the stylesheet
// fails, and opens a live stream's socket. Pages must also work without it, since a proxy's policy may block it.
import { type Early, reloadEvent, sessionQuery, socketProtocol } from "./early.ts";

/** In ms. Both double with each attempt, so that a slow link or a lasting fault does not cause a loop. */
const firstDelay = 250;
const loadTimeout = 15_000;
const requestTimeout = 8000;
/** Attempts are forgotten after this long, in ms. */
const memory = 600_000;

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

function connect(path: string): Early {
  const url = location.origin + path;
  const socket = new WebSocket(`${url.replace("http", "ws")}?${sessionQuery}&jitter=1&early=1`, socketProtocol);
  const messages: MessageEvent[] = [];
  socket.binaryType = "arraybuffer";
  socket.onmessage = (message) => messages.push(message);
  return { push: { url, socket, messages } };
}

let loaded = false;
const required = 'script[src^="/assets/"], link[rel=stylesheet][href^="/assets/"]';
addEventListener("error", ({ target }) => target instanceof Element && target.matches(required) && reload(), true);
addEventListener(reloadEvent, () => reload());
addEventListener("DOMContentLoaded", () => {
  loaded = true;
});
setTimeout(() => loaded || reload(() => !loaded), loadTimeout * backoff);

const path = document.currentScript?.getAttribute("data-push");
if (path) globalThis.shoalEarly = connect(path);
