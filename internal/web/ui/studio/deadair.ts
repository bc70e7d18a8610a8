// The panel for dead air alerts.
import { el, find } from "../dom.ts";
import { say, span, t } from "../i18n.ts";
import "../words/unattended.ts";
import { type MakePanel, row } from "./panel.ts";
import { settingPanel } from "./setting-panel.ts";

const make: MakePanel = (context) => {
  const seconds = el("input", { name: "seconds", type: "number", min: "0", max: "3600", required: true });
  const always = el("input", { name: "always", type: "checkbox" });
  const panel = settingPanel<{ seconds: number; always: boolean }>(context, {
    name: "deadair",
    title: "panel.deadair.title",
    hint: "panel.deadair.hint",
    fields: [row("panel.deadair.seconds", seconds, "panel.deadair.seconds.hint"), row("panel.deadair.always", always)],
    describe: (value) => {
      if (!value) return t("job.default");
      return value.seconds > 0 ? span(value.seconds) : t("job.none");
    },
    fill: (value) => {
      seconds.value = String(value?.seconds ?? 30);
      always.checked = value?.always ?? false;
    },
    read: () => ({ seconds: seconds.valueAsNumber, always: always.checked }),
  });
  say(find(".form-actions [type=button]", panel.element), "panel.unattended.reset");
  return panel;
};

export default make;
