// The only page of a node whose state is damaged beyond repair, or that waits for its cluster or its disk.
import { backupTimeout } from "../api/backups.ts";
import { call, failed } from "../api/call.ts";
import { withRestart } from "../api/restart.ts";
import { confirmed } from "../confirm.ts";
import { find } from "../dom.ts";
import { addReveal, field, Mistake, onSubmit, showFilled } from "../form.ts";
import { say } from "../i18n.ts";
import { restoreForm } from "../setup/restore.ts";
import "../words/login.ts";
import "../words/recovery.ts";
import { startPage } from "./common.ts";

// A working node does not have these routes, so they are not in its OpenAPI document.
const url = "/api/v1/shoal/recovery";
interface Damage {
  part: "log" | "database" | "identity" | "credentials" | "settings";
  file: string;
  member: boolean;
  appliance: boolean;
  diskFull: boolean;
}
type Status = Damage | { waiting: true; readOnly?: true };

startPage();
const unlock = find<HTMLFormElement>("#unlock-form");
const password = field(unlock, "password");
addReveal(password);
let headers: Record<string, string> = {};

onSubmit(unlock, {
  transient: true,
  send: async () => {
    const options = { json: { password: password.value }, patience: backupTimeout };
    const { token } = await call<{ token: string }>("POST", `${url}/unlock`, options).catch((e: unknown) => {
      throw failed(e, 403) ? new Mistake(password, "error.recovery_denied") : e;
    });
    headers = { Authorization: `Bearer ${token}` };
    find("#restore-heading").after(await restoreForm("recovery.restore.hint", "/login", headers));
    unlock.hidden = true;
    find("#actions").hidden = false;
    find("#actions h2").focus();
  },
});

onSubmit(find<HTMLFormElement>("#reset-form"), {
  transient: true,
  send: async () => {
    if (!(await confirmed({ title: "recovery.reset", text: "recovery.reset.text", yes: "recovery.reset" }))) return;
    await withRestart(() => call("POST", `${url}/reset`, { headers, patience: backupTimeout }));
    location.assign("/login");
  },
});

const pollInterval = 3000; // ms

/** Reloads the page once the node has started, which removes the route. */
async function reloadWhenRepaired(): Promise<void> {
  const done = await call<Status>("GET", url).then(
    (status) => !("waiting" in status),
    (e: unknown) => failed(e, 404),
  );
  if (done) location.reload();
  else setTimeout(reloadWhenRepaired, pollInterval);
}

await showFilled(find("#recovery"), async () => {
  const status = await call<Status>("GET", url);
  if ("waiting" in status) {
    find(status.readOnly ? "#read-only" : "#waiting").hidden = false;
    find("#intro").hidden = true;
    unlock.hidden = true;
    setTimeout(reloadWhenRepaired, pollInterval);
    return;
  }
  const { part, file, member, appliance, diskFull } = status;
  find("#disk-full").hidden = !diskFull;
  say(find("#damage"), `recovery.part.${part}`, { file });
  say(find("#password-other"), appliance ? "recovery.proof.card" : "recovery.proof.code");
  say(find("#reset-hint"), appliance ? "recovery.reset.card" : "recovery.reset.printed");
  find("#member").hidden = !member;
  if (member) find("#actions").prepend(find("#reset"));
});
