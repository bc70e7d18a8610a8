// The panel that sets the length of a long broadcast's replays.

import { el, find } from "../dom.ts";
import { say } from "../i18n.ts";
import { more } from "../parts/panel.ts";
import "../words/unattended.ts";
import { type MakePanel, row, text } from "./panel.ts";
import { settingPanel } from "./setting-panel.ts";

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
  const fullDisk = el(
    "select",
    { name: "fullDisk" },
    text("option", "panel.rollover.full.filler", { value: "" }),
    text("option", "panel.rollover.full.oldest", { value: "deleteOldest" }),
    text("option", "panel.rollover.full.keep", { value: "keepAll" }),
  );
  const { element, show } = settingPanel<{ minutes: number; keepAll: boolean; deleteOldest?: boolean }>(context, {
    name: "rollover",
    title: "panel.rollover.title",
    hint: "panel.rollover.hint",
    fields: [
      row("panel.rollover.minutes", minutes),
      more(row("panel.rollover.full", fullDisk, "panel.rollover.full.hint")),
    ],
    describe: (value) => minutes.querySelector(`[value="${value?.minutes ?? 0}"]`)?.textContent,
    fill: (value) => {
      const chosen = String(value?.minutes ?? 0);
      if (![...minutes.options].some((o) => o.value === chosen)) minutes.append(option(Number(chosen)));
      minutes.value = chosen;
      fullDisk.value = (["keepAll", "deleteOldest"] as const).find((choice) => value?.[choice]) ?? "";
    },
    read: () => ({
      minutes: Number(minutes.value),
      keepAll: fullDisk.value === "keepAll",
      deleteOldest: fullDisk.value === "deleteOldest",
    }),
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
