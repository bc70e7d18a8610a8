// The panel that sets the length of a long broadcast's replays.

import { el, find } from "../dom.ts";
import { say } from "../i18n.ts";
import { more } from "../parts/panel.ts";
import "../words/unattended.ts";
import { type MakePanel, row, settingPanel, text } from "./panel.ts";

const lengths = [15, 30, 60, 120, 180, 240, 360, 720, 1440]; // minutes

function option(minutes: number): HTMLOptionElement {
  const hours = minutes % 60 === 0;
  return text(
    "option",
    hours ? "panel.rollover.inhours" : "panel.rollover.inminutes",
    { value: String(minutes) },
    { n: String(hours ? minutes / 60 : minutes) },
  );
}

const make: MakePanel = (context) => {
  const standard = el("option", { value: "0" });
  const minutes = el("select", { name: "minutes" }, standard, ...lengths.map(option));
  const keepAll = el("input", { name: "keepAll", type: "checkbox" });
  const { element, show } = settingPanel<{ minutes: number; keepAll: boolean }>(context, {
    name: "rollover",
    title: "panel.rollover.title",
    hint: "panel.rollover.hint",
    fields: [
      row("panel.rollover.minutes", minutes),
      more(row("panel.rollover.keep", keepAll, "panel.rollover.keep.hint")),
    ],
    describe: (value) => minutes.querySelector(`[value="${value?.minutes ?? 0}"]`)?.textContent,
    fill: (value) => {
      const chosen = String(value?.minutes ?? 0);
      if (![...minutes.options].some((o) => o.value === chosen)) minutes.append(option(Number(chosen)));
      minutes.value = chosen;
      keepAll.checked = value?.keepAll ?? false;
    },
    read: () => ({ minutes: Number(minutes.value), keepAll: keepAll.checked }),
  });
  say(find(".form-actions [type=button]", element), "panel.unattended.reset");
  return {
    element,
    show: (studio) => {
      element.hidden = !studio.saveReplay;
      say(standard, "panel.rollover.default", { hours: studio.permanent ? "6" : "24" });
      show?.(studio);
    },
  };
};

export default make;
