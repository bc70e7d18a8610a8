// Shows a problem in the title of the browser's tab, also while the tab is in the background.
import { reportOutage } from "../failure-notice.ts";
import { nameTab } from "../pages/common.ts";

const backgroundInterval = 5000; // ms

/** @param problem is empty if there is none */
export function showInTab(name: string, problem: string): void {
  nameTab(problem ? `⚠ ${problem} · ${name}` : name);
}

/** Polls while the page is hidden, which is when whileSeen does not. */
export function whileHidden(poll: () => Promise<unknown>): void {
  setTimeout(async () => {
    if (document.visibilityState !== "visible") await poll().catch(reportOutage);
    whileHidden(poll);
  }, backgroundInterval);
}
