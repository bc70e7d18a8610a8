// The panel in which an administrator plays the stream out of a sound card.

import type { SettingOf } from "../api/types.ts";
import { el } from "../dom.ts";
import { Mistake } from "../form.ts";
import { more } from "../parts/panel.ts";
import "../words/capture.ts";
import "../words/soundcard.ts";
import { CardPicker } from "./card-picker.ts";
import { type Context, type Panel, row } from "./panel.ts";
import { settingPanel } from "./setting-panel.ts";

type Output = SettingOf<"getSoundoutSetting">;

const defaultBuffer = 2000; // ms

export default function soundOutputPanel(context: Context): Panel | undefined {
  if (!context.admin) return undefined;
  const picker = new CardPicker(context.admin, {
    kind: "outputs",
    name: "device",
    label: "panel.soundout.device",
    none: "panel.capture.none",
  });
  const buffer = el("input", { name: "buffer", type: "number", min: "0.5", max: "10", step: "any" });
  const gain = el("input", { name: "gain", type: "number", min: "-40", max: "12" });
  const mono = el("input", { name: "mono", type: "checkbox" });
  const panel = settingPanel<Output>(context, {
    name: "soundout",
    checks: "sound_output",
    title: "panel.soundout.title",
    hint: "panel.soundout.hint",
    fields: [
      ...picker.rows,
      more(
        row("panel.soundout.buffer", buffer, "panel.soundout.buffer.hint"),
        row("panel.capture.gain", gain, "panel.soundout.gain.hint"),
        row("panel.soundout.mono", mono),
      ),
    ],
    describe: (value) => value?.device,
    applies: () => picker.hasCards,
    fill: (saved) => {
      picker.choose(saved ?? undefined);
      buffer.value = String((saved?.buffer ?? defaultBuffer) / 1000);
      gain.value = String(saved?.gain ?? 0);
      mono.checked = saved?.mono ?? false;
    },
    read: (): Output => {
      const card = picker.chosen();
      if (!card) throw new Mistake(picker.select, "panel.soundout.invalid.device");
      return { ...card, buffer: Math.round(Number(buffer.value) * 1000), gain: Number(gain.value), mono: mono.checked };
    },
  });
  panel.element.addEventListener("toggle", () => {
    if (panel.element.hasAttribute("open")) void picker.load();
  });
  void picker.load();
  return panel;
}
