// The panels that decide how many viewers a site can serve.

import { startCapacity } from "../capacity.ts";
import { find } from "../dom.ts";
import { t } from "../i18n.ts";
import { whileSeen } from "../pages/common.ts";
import { mountRelays } from "../relay/panel.ts";
import { startCdn } from "./cdn.ts";
import { settingsForm } from "./settings.ts";

const relaysInterval = 5000; // ms

startCapacity();
startCdn();
settingsForm(
  "#sharing-form",
  (s) => s,
  { sharing: null },
  ({ sharing }) => [t(`limits.sharing.${sharing}`)],
);
whileSeen(relaysInterval, mountRelays(find("#cdn")));
