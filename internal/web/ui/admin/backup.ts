// Downloads a backup, and lists the automatic ones.

import { backupTimeout, listBackups } from "../api/backups.ts";
import { call, query } from "../api/call.ts";
import { el, find } from "../dom.ts";
import { field, onSubmit, showFilled } from "../form.ts";
import { t } from "../i18n.ts";
import { describeBackup } from "../setup/stored.ts";
import { summarize } from "./summary.ts";
import "../words/backup.ts";
import "../words/errors.ts";

const form = find<HTMLFormElement>("#backup-form");

const music = field(form, "music");
const recordings = field(form, "recordings");
recordings.addEventListener("change", () => {
  music.checked ||= recordings.checked;
  music.disabled = recordings.checked;
});

onSubmit(form, {
  transient: true,
  send: async () => {
    const media = { recordings: recordings.checked, noMusic: !music.checked };
    // The browser saves the file itself, because it may not fit into memory, but would not say why it failed.
    await call("GET", `/api/v1/shoal/backup${query({ ...media, check: true })}`, { patience: backupTimeout });
    el("a", { href: `/api/v1/shoal/backup${query(media)}`, download: true }).click();
  },
  done: "backup.started",
});

async function showStored(): Promise<void> {
  const { backups, incomplete } = await listBackups();
  find("#stored").replaceChildren(...backups.map((backup) => describeBackup(el("li"), backup)));
  find("#stored-none").hidden = backups.length > 0 || incomplete;
  find("#stored-incomplete").hidden = !incomplete;
  const [newest] = backups;
  summarize(
    "#stored",
    () => [
      newest ? (describeBackup(el("span"), newest).textContent ?? "") : !incomplete && t("stored.none"),
      incomplete && t("summary.problem"),
    ],
    incomplete,
  );
}

const storedForm = find<HTMLFormElement>("#stored-form");
onSubmit(storedForm, {
  send: () => call<undefined>("POST", "/api/v1/shoal/backups", { patience: backupTimeout }).finally(showStored),
  done: "stored.saved",
});
void showFilled(storedForm, showStored);
