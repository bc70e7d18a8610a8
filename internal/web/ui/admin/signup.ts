// Who may create an account, and the quotas of new users.

import { giga } from "../amounts.ts";
import { getRules, putRules, type Rules } from "../api/moderation.ts";
import { find } from "../dom.ts";
import { field, onSubmit, showFilled } from "../form.ts";
import { bytes, t } from "../i18n.ts";
import { settingsForm } from "./settings.ts";
import { summarize } from "./summary.ts";
import "../words/moderation.ts";

const form = find<HTMLFormElement>("#rules-form");
const [registration, mostUsers] = [field(form, "registration"), field(form, "mostUsers")];

function showSaved(rules: Rules): void {
  summarize("#signup", () => [t(`registration.${rules.registration}`)]);
}

onSubmit(form, {
  send: async () => {
    const rules = {
      ...(await getRules()),
      registration: registration.value as Rules["registration"],
      mostUsers: Number(mostUsers.value),
    };
    await putRules(rules);
    showSaved(rules);
  },
  done: "form.saved",
});
void showFilled(form, async () => {
  const rules = await getRules();
  registration.value = rules.registration;
  mostUsers.value = String(rules.mostUsers);
  showSaved(rules);
});
settingsForm(
  "#quota-form",
  (s) => s.users,
  { quota: [giga, -1], dailyQuota: [giga, -1] },
  ({ quota, dailyQuota }) => [
    quota < 0 ? t("summary.noStorageLimit") : t("summary.upTo", { limit: bytes(quota) }),
    dailyQuota >= 0 && t("summary.perDay", { limit: bytes(dailyQuota) }),
  ],
);
