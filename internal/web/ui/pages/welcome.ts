// The first page of a new appliance: choose the administrator's password, then continue to the setup.
import { call, failed } from "../api/call.ts";
import { logIn } from "../api/session.ts";
import { find } from "../dom.ts";
import { addReveal, field, onSubmit, showFilled } from "../form.ts";
import "../words/login.ts";
import { startPage } from "./common.ts";

const claimUrl = "/api/v1/shoal/appliance/claim";
const accessPointAddress = "10.42.0.1";

startPage();
const form = find<HTMLFormElement>("#welcome-form");
const password = field(form, "password");
addReveal(password);
find("#welcome-wifi").hidden = location.hostname !== accessPointAddress;

onSubmit(form, {
  transient: true,
  send: async () => {
    try {
      await call("POST", claimUrl, { json: { password: password.value }, bare: true, patience: 60_000 });
    } catch (e) {
      // An earlier attempt may have succeeded without its reply arriving. Logging in shows whether it did.
      if (!failed(e, 409)) throw e;
    }
    await logIn("root", password.value);
    location.assign("/setup");
  },
  explain: (f) => (failed(f, 401) ? { key: "welcome.taken" } : undefined),
});

await showFilled(form, async () => {
  try {
    await call("GET", claimUrl, { bare: true });
  } catch (e) {
    if (!failed(e, 409)) throw e;
    location.replace("/login");
  }
});
password.focus();
