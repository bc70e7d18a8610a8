// Whose copies of this instance's videos are used.
import { t } from "./i18n.ts";
import { summarize } from "./admin/summary.ts";
import { getMirrorRules, putMirrorRules, type MirrorRules } from "./api/mirrors.ts";
import { find } from "./dom.ts";
import { entries, field, onSubmit, showFilled } from "./form.ts";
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
  onSubmit(form, {
    send: async () => {
      const rules = { accept: accept.value as MirrorRules["accept"], hosts: entries(hosts.value, /[\s,;]+/) };
      await putMirrorRules(rules);
      showSaved(rules);
    },
    done: "form.saved",
  });
  void showFilled(form, async () => {
    const now = await getMirrorRules();
    showSaved(now);
    accept.value = now.accept;
    hosts.value = now.hosts.join("\n");
    choose();
  });
}
