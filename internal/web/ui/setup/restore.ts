// The form that restores a stored or uploaded backup, on the setup and recovery pages.
import { backupTimeout, listBackups } from "../api/backups.ts";
import { call, failed, path } from "../api/call.ts";
import { withRestart } from "../api/restart.ts";
import { request } from "../api/uploads.ts";
import { button, worded } from "../controls.ts";
import { el } from "../dom.ts";
import { explain } from "../failure.ts";
import { addReveal, Mistake, onSubmit } from "../form.ts";
import { hush, type Key, label, say } from "../i18n.ts";
import { filePicker } from "../parts/file-picker.ts";
import "../words/backup.ts";
import "../words/errors.ts";
import { describeBackup, formatBackupDate } from "./stored.ts";

const magic = "SHOALBAK";

/** Reads the creation time from the JSON header at the start of a backup file. */
async function readDate(backup: File | undefined): Promise<string | undefined> {
  const start = await backup?.slice(0, 1024).text();
  return start?.match(/"made":"([\dTZ:-]+)"/)?.[1];
}

export default function setupForm(): Promise<HTMLElement> {
  return restoreForm("restore.hint", "/login?next=/admin/network");
}

/** Builds the form. It sends `headers` with each request, and opens `next` when the node has restarted. */
export async function restoreForm(hint: Key, next: string, headers: Record<string, string> = {}): Promise<HTMLElement> {
  const { backups, incomplete } = await listBackups(headers);
  const source = el(
    "select",
    { id: "restore-source" },
    ...backups.map((backup) => describeBackup(el("option", { value: backup.id }), backup)),
    worded("option", "stored.upload", { value: "" }),
  );
  const file = el("input", { type: "file", id: "restore-file", required: true });
  const row = (key: Key, input: HTMLElement, hidden: boolean) =>
    el("div", { class: "form-row", hidden }, worded("label", key, { for: input.id }), input);
  const fileRow = row("restore.file", file, backups.length > 0);
  filePicker(file);
  source.addEventListener("change", () => {
    fileRow.hidden = source.value !== "";
  });
  const date = el("p", { id: "restore-date", role: "status" });
  async function showDate(): Promise<void> {
    const stored = backups.find((backup) => backup.id === source.value);
    const created = stored?.createdAt ?? (await readDate(file.files?.[0]));
    if (created) say(date, "stored.date", { date: formatBackupDate(created) });
    else hush(date);
  }
  source.addEventListener("change", showDate);
  file.addEventListener("change", showDate);
  await showDate();
  const password = el("input", {
    type: "password",
    id: "restore-password",
    autocomplete: "new-password",
    minlength: "8",
    maxlength: "255",
    "aria-describedby": "restore-password-hint",
  });
  const passwordRow = row("restore.password", password, false);
  passwordRow.append(worded("p", "restore.password.hint", { id: "restore-password-hint", class: "hint" }));
  addReveal(password);
  const withPassword = () => ({ ...headers, "X-Shoal-Root-Password": encodeURIComponent(password.value) });
  const send = button("restore.send", "restore-send", "submit");
  send.setAttribute("aria-describedby", "restore-date restore-warning restore-hint");
  const progress = el("progress", { class: "progress", hidden: true });
  label(progress, "restore.uploading");
  const status = el("p", { role: "status", class: "outcome" });
  const form = el(
    "form",
    { id: "restore-form", class: "form sheet" },
    worded("p", "error.backups_unreadable", { class: "notice", hidden: !incomplete }),
    row("stored.choose", source, backups.length === 0),
    fileRow,
    date,
    passwordRow,
    worded("p", "stored.warning", { id: "restore-warning", class: "notice" }),
    worded("p", hint, { id: "restore-hint", class: "hint" }),
    el("div", { class: "form-actions" }, send),
    progress,
    status,
  );

  async function upload(): Promise<void> {
    const backup = file.files?.[0];
    // Spares the upload of a large file that was picked by mistake.
    if (!backup || (await backup.slice(0, magic.length).text()) !== magic)
      throw new Mistake(file, "error.backup_invalid");
    say(status, "restore.uploading");
    progress.hidden = false;
    const withType = { ...withPassword(), "Content-Type": "application/octet-stream" };
    await request("PUT", "/api/v1/shoal/backup", withType, backup, undefined, (sent) => {
      progress.value = sent / backup.size;
    });
  }

  async function restoreStored(): Promise<void> {
    say(status, "stored.checking");
    const options = { headers: withPassword(), patience: backupTimeout };
    await call("POST", path`/api/v1/shoal/backups/${source.value}/restore`, options);
  }

  onSubmit(form, {
    send: async () => {
      try {
        await withRestart(async () => {
          await (source.value ? restoreStored() : upload());
          say(status, "restore.restarting");
        });
      } catch (e) {
        throw failed(e, 422) ? new Mistake(source.value ? source : file, explain(e).key) : e;
      } finally {
        progress.hidden = true;
        hush(status);
      }
      location.assign(next);
    },
  });
  return form;
}
