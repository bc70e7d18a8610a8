// The only page of a server that was removed from its site.
import { call, failed } from "../api/call.ts";
import { find } from "../dom.ts";
import { addReveal, field, Mistake, onSubmit } from "../form.ts";
import { formWith } from "../setup/join.ts";
import "../words/errors.ts";
import "../words/login.ts";
import "../words/removed.ts";
import { startPage } from "./common.ts";

startPage();
const unlock = find<HTMLFormElement>("#unlock-form");
const password = field(unlock, "password");
addReveal(password);

onSubmit(unlock, {
  transient: true,
  send: async () => {
    // A working server does not have this route, so it is not in the OpenAPI document.
    await call("POST", "/api/v1/shoal/cluster/unlock", { json: { password: password.value } }).catch((e: unknown) => {
      throw failed(e, 403) ? new Mistake(password, "removed.password.wrong") : e;
    });
    unlock.after(await formWith());
    unlock.hidden = true;
    find("#rejoin-heading").focus();
  },
});
find("#rejoin").hidden = false;
