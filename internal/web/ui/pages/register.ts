// Getting an account, where that is open.
import { failed } from "../api/call.ts";
import { getSignup, register } from "../api/moderation.ts";
import { logIn } from "../api/session.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { addReveal, field, onSubmit } from "../form.ts";
import "../words/login.ts";
import { startPage } from "./common.ts";

startPage();
const form = find<HTMLFormElement>("#register-form");
addReveal(field(form, "password"));

async function look(): Promise<void> {
  try {
    const signup = await getSignup();
    find("#register-closed").hidden = signup !== undefined;
    form.hidden = !signup;
    find("#register-why").hidden = !signup?.ask;
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

onSubmit(form, {
  send: async () => {
    const ask = !find("#register-why").hidden;
    const password = field(form, "password").value;
    const [username, email] = ["username", "email"].map((name) => field(form, name).value.trim()) as [string, string];
    const reason = field<HTMLTextAreaElement>(form, "reason").value.trim();
    await register({ username, password, ...(email ? { email } : {}), ...(ask ? { registrationReason: reason } : {}) }, ask);
    if (ask) {
      form.hidden = true;
      find("#register-asked").hidden = false;
      find("#register-asked").focus();
      return;
    }
    await logIn(username, password);
    location.assign("/studio");
  },
  explain: (f) => (failed(f, 409) && f.code === "name_taken" ? { key: "register.taken" } : undefined),
});
void look();
