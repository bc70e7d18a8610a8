// Whose copies of this instance's videos are used.
import { t } from "./i18n.ts";
import { summarize } from "./admin/summary.ts";
import { type MirrorRules, mirrorRulesUrl } from "./api/mirrors.ts";
import { find } from "./dom.ts";
import { SharedForm } from "./edit/shared-form.ts";
import { entries, field, onSubmit } from "./form.ts";
import "./words/mirrors.ts";

function showSaved({ accept }: MirrorRules): void {
  summarize("#mirrors", () => [t(`mirrors.${accept}`)]);
}

/** Fills the form and sends it. */
export function mirrorsForm(form: HTMLFormElement): void {
  const accept = field<HTMLSelectElement>(form, "accept");
  const hosts = field<HTMLTextAreaElement>(form, "hosts");
  const choose = () => {
    find("#mirrors-hosts-row").hidden = accept.value !== "chosen";
  };
  accept.addEventListener("change", choose);
  const shared = new SharedForm<MirrorRules, MirrorRules>(form, {
    url: mirrorRulesUrl,
    pick: (rules) => rules,
    fill: (rules) => {
      accept.value = rules.accept;
      hosts.value = rules.hosts.join("\n");
      choose();
    },
    read: () => ({ accept: accept.value as MirrorRules["accept"], hosts: entries(hosts.value, /[\s,;]+/) }),
    show: showSaved,
    body: (rules) => rules,
  });
  onSubmit(form, { send: () => shared.save(), done: "form.saved" });
  void shared.start();
}
