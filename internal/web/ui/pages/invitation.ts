// Joins a crew by link (/invitation#CHANNEL/TOKEN), with a new or an existing account.
import { call, failed } from "../api/call.ts";
import { crewLinksUrl } from "../api/crew.ts";
import { getMe, knownSession, logIn } from "../api/session.ts";
import type { Reply } from "../api/types.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { addReveal, field, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import "../words/crew.ts";
import "../words/errors.ts";
import "../words/login.ts";
import { startPage } from "./common.ts";

startPage();
// A link at the end of a sentence is often copied together with the punctuation.
const [, channel = "", token = ""] = location.hash.match(/^#(\w[\w.-]*)\/(\w{1,64})/) ?? [];
const url = crewLinksUrl(channel);
const form = find<HTMLFormElement>("#invitation-form");
const account = find("#invitation-account");
const existing = field(form, "existing");
const username = field(form, "username");
const password = field(form, "password");

function showAccountFields(): void {
  password.autocomplete = existing.checked ? "current-password" : "new-password";
  password.minLength = existing.checked ? 0 : 8;
  for (const hint of account.querySelectorAll<HTMLElement>(".hint")) hint.hidden = existing.checked;
}

async function load(): Promise<void> {
  showFailure(find("#failure"), undefined);
  try {
    const invitation = await call<Reply<"checkCrewLink">>("POST", `${url}/check`, { json: { token }, bare: true });
    say(find("#invitation-text"), "crew.invitation", { channel: invitation.channel });
    account.hidden = knownSession() !== undefined && (await getMe()) !== undefined;
    existing.checked = !invitation.canRegister;
    existing.disabled = !invitation.canRegister;
    showAccountFields();
    form.hidden = false;
  } catch (error) {
    if (failed(error, 404) || failed(error, 410)) find("#invitation-gone").hidden = false;
    else showFailure(find("#failure"), error, () => void load());
  }
}

addReveal(password);
existing.addEventListener("change", showAccountFields);
addEventListener("hashchange", () => location.hash !== "#main" && location.reload());
onSubmit(form, {
  transient: true,
  send: async () => {
    const registers = !account.hidden && !existing.checked;
    const json = { token, username: username.value, password: password.value };
    if (registers) await call("POST", `${url}/register`, { json, bare: true, patience: 60_000 });
    if (!account.hidden) await logIn(username.value, password.value);
    if (!registers) await call("POST", `${url}/accept`, { json: { token } });
    location.replace("/studio");
  },
  explain: (failure) => {
    if (failure.code === "name_taken") return { key: "register.taken" };
    if (failed(failure, 410)) return { key: "crew.link.gone" };
    return failed(failure, 401) ? { key: "login.wrong" } : undefined;
  },
});
if (token) void load();
else find("#invitation-gone").hidden = false;
