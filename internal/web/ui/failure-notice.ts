// The page-wide notice for failed requests that no part of the page shows.
import { Failure, successes } from "./api/call.ts";
import { el } from "./dom.ts";
import { type Explanation, explain } from "./failure.ts";
import { say } from "./i18n.ts";

/** How long a request that is repeated may fail before the notice appears, in ms. */
const outageDelay = 3000;

/** The failures that the notice stands for, by request. */
const shown = new Map<string, Explanation>();
/** The requests that reportOutage has seen fail since their last success. */
const failing = new Set<string>();
let notice: HTMLElement | undefined;

/** Shows a failure until the user closes the notice, or the same request succeeds. */
export function reportFailure(error: unknown): undefined {
  const request = error instanceof Failure ? error.request : "";
  shown.set(request, explain(error));
  draw();
  onSuccess(request, () => shown.delete(request) && draw());
}

/**
 * Reports the failure of a poll or another request that the user did not ask for. A short outage
 * is not reported, and a long one only once. Neither is a refusal with 403 or 404, which means that
 * there is nothing to show to this user.
 */
export function reportOutage(error: unknown): undefined {
  if (!(error instanceof Failure)) return reportFailure(error);
  const { request, status } = error;
  if (status === 403 || status === 404 || failing.has(request)) return;
  failing.add(request);
  const timer = setTimeout(() => reportFailure(error), outageDelay);
  onSuccess(request, () => {
    failing.delete(request);
    clearTimeout(timer);
  });
}

/** Reports every request, and every import of a module, whose failure nothing catches. */
export function reportUncaughtFailures(): void {
  addEventListener("unhandledrejection", ({ reason }) => {
    // Each browser has its own message for a failed import, but all of them have this word.
    const isImport = reason instanceof TypeError && reason.message.includes("module");
    if (reason instanceof Failure || isImport) reportFailure(reason);
  });
  document.addEventListener("close", draw, true); // a dialog may have held the notice
}

function onSuccess(request: string, listener: () => void): void {
  successes.addEventListener(request, listener, { once: true });
}

function draw(): void {
  const latest = [...shown.values()].at(-1);
  if (!latest) {
    notice?.remove();
    return;
  }
  notice ??= createNotice();
  say(notice.children[1] as Element, latest.key, latest.args);
  // A modal dialog makes the rest of the page inert.
  const parent = document.querySelector("dialog[open]") ?? document.body;
  if (notice.parentNode !== parent) parent.prepend(notice);
}

function createNotice(): HTMLElement {
  const heading = el("strong");
  say(heading, "failure.notice");
  const close = el("button", { type: "button", class: "button slim" });
  say(close, "qr.close");
  close.addEventListener("click", () => {
    shown.clear();
    draw();
  });
  return el("div", { id: "failure-notice", class: "notice", role: "alert" }, heading, el("p"), close);
}
