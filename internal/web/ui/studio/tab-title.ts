// Shows a problem in the title of the browser's tab, also while the tab is in the background.
import { reportOutage } from "../failure-notice.ts";
import { nameTab } from "../pages/common.ts";

const backgroundInterval = 5000; // ms

let page: { name: string; problem: string } | undefined;
/** By stream. */
const reminders = new Map<string, { words: string; isUrgent: boolean }>();

function draw(): void {
  if (!page) return;
  const all = [...reminders.values()];
  const words = all.find(({ isUrgent }) => isUrgent)?.words || page.problem || all[0]?.words;
  nameTab(words ? `⚠ ${words} · ${page.name}` : page.name);
}

/** @param problem is empty if there is none */
export function showInTab(name: string, problem: string): void {
  page = { name, problem };
  draw();
}

/** Shows a stream's prompt, or removes it if `words` is empty. Only an urgent one comes before a problem. */
export function remindInTab(stream: string, words: string, isUrgent: boolean): void {
  if (words) reminders.set(stream, { words, isUrgent });
  else if (!reminders.delete(stream)) return;
  draw();
}

/** Polls while the page is hidden, which is when whileSeen does not. */
export function whileHidden(poll: () => Promise<unknown>): void {
  setTimeout(async () => {
    if (document.visibilityState !== "visible") await poll().catch(reportOutage);
    whileHidden(poll);
  }, backgroundInterval);
}
