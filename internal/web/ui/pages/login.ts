// Logging in, and going on to where the person wanted to be.
import { failed, ignoreFailure } from "../api/call.ts";
import { getNode } from "../api/lives.ts";
import { getSignup } from "../api/moderation.ts";
import { safeNext } from "../api/next.ts";
import { logIn, role, type Me } from "../api/session.ts";
import { find } from "../dom.ts";
import { addReveal, field, onSubmit } from "../form.ts";
import "../words/login.ts";
import { startPage } from "./common.ts";

startPage();
const form = find<HTMLFormElement>("#login-form");
const name = field(form, "username");
const password = field(form, "password");
// On a slow network, typing can begin before this script has arrived.
const inUse = [name, password].find((input) => input === document.activeElement);
addReveal(password);
const next = new URLSearchParams(location.search).get("next");
(inUse ?? (next === "/setup" ? password : name)).focus();
find("#login-forgot-command").textContent = "shoal password root";
const node = getNode().catch(ignoreFailure);
void node.then((n) => (find("#login-first").hidden = n?.setUp !== false));
void node.then(async (n) => {
  if (isSecureContext || !n?.secureOrigin) return;
  const { offerSecureLogin } = await import("../network/secure-login.ts");
  await offerSecureLogin(n.secureOrigin, form);
});
void getSignup().then(
  (signup) => {
    find("#login-account").hidden = signup !== undefined;
    find("#login-register").hidden = !signup;
  },
  ignoreFailure, // whoever logs in does not need it
);

async function onward(me: Me): Promise<string> {
  // Neither of these forms can be saved without quorum.
  if (!me.noQuorum && me.role === role.admin && (await node)?.setUp === false) return "/setup";
  if (!me.noQuorum && me.mustChange) return "/my/account";
  return safeNext(next, location.origin, "/studio");
}

onSubmit(form, {
  transient: true,
  send: async () => {
    location.assign(await onward(await logIn(name.value.trim() || "root", password.value)));
  },
  explain: (f) => {
    if (failed(f, 401) || failed(f, 400)) return { key: "login.wrong" };
    return failed(f, 403) ? { key: "login.blocked" } : undefined;
  },
});
