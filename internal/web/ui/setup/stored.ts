// Stored backups on the setup, recovery and backup pages.

import { listBackups, type StoredBackups } from "../api/backups.ts";
import { failed } from "../api/call.ts";
import { button, worded } from "../controls.ts";
import { el, find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { bytes, dateLocale, say } from "../i18n.ts";
import "../words/login.ts";
import "../words/recovery.ts";

export function formatBackupDate(date: string): string {
  return new Date(date).toLocaleString(dateLocale(), { dateStyle: "medium", timeStyle: "short" });
}

/** Writes a backup's date, location and size into an element. */
export function describeBackup<T extends Element>(node: T, backup: StoredBackups["backups"][number]): T {
  const date = formatBackupDate(backup.createdAt);
  say(node, backup.inBucket ? "stored.bucket" : "stored.disk", { date, size: bytes(backup.size) });
  return node;
}

/** Points out the newest stored backup, if there is one, above the setup page's choices. */
export async function offerStoredBackup(): Promise<void> {
  const list = await listBackups().catch((error: unknown) => {
    if (!failed(error, 0)) throw error;
    // The disk or the network is slow, or the page is being left.
    setTimeout(() => offerStoredBackup().catch(reportOutage), 3000);
  });
  const newest = list?.backups[0];
  if (!newest) return;
  const choose = button("setup.for.restore", "setup-found-restore");
  choose.addEventListener("click", () => {
    const choice = find("#purpose-restore");
    find<HTMLDetailsElement>("#purposes-other").open = true;
    choice.click();
    choice.focus();
    choice.scrollIntoView();
  });
  const contents = [worded("p", "stored.found"), describeBackup(el("p"), newest), choose];
  find("#purposes").before(el("div", { id: "setup-found", class: "notice", role: "status" }, ...contents));
}
