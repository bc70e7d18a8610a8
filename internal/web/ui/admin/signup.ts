// Who may create an account, and the quotas of new users.

import { giga } from "../amounts.ts";
import { type Rules, rulesUrl } from "../api/moderation.ts";
import { find } from "../dom.ts";
import { namedControls } from "../edit/named-controls.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { onSubmit } from "../form.ts";
import { bytes, t } from "../i18n.ts";
import { settingsForm } from "./settings.ts";
import { summarize } from "./summary.ts";
import "../words/moderation.ts";

const form = find<HTMLFormElement>("#rules-form");
const shared = new SharedForm<Rules, { registration: string; mostUsers: string }>(form, {
  url: rulesUrl,
  ...namedControls(form, ["registration", "mostUsers"]),
  pick: ({ registration, mostUsers }) => ({ registration, mostUsers: String(mostUsers) }),
  show: (rules) => summarize("#signup", () => [t(`registration.${rules.registration}`)]),
  body: (value, rules) => ({ ...rules, ...value, mostUsers: Number(value.mostUsers) }),
});
onSubmit(form, { send: () => shared.save(), done: "form.saved" });
void shared.start();
settingsForm(
  "#quota-form",
  (s) => s.users,
  { quota: [giga, -1], dailyQuota: [giga, -1] },
  ({ quota, dailyQuota }) => [
    quota < 0 ? t("summary.noStorageLimit") : t("summary.upTo", { limit: bytes(quota) }),
    dailyQuota >= 0 && t("summary.perDay", { limit: bytes(dailyQuota) }),
  ],
);
