// The fields of the camera's panel that replace its audio with a sound card's.
import type { SettingOf } from "../api/types.ts";
import { el } from "../dom.ts";
import "../words/capture.ts";
import "../words/soundcard.ts";
import { CardPicker } from "./card-picker.ts";
import { row, text } from "./panel.ts";

type Sound = NonNullable<SettingOf<"getPullSetting">["sound"]>;

const channelModes = ["stereo", "mono", "left", "right"] as const;

export interface CameraSound {
  rows: HTMLElement[];
  /** Shows the rows that apply, and returns whether a card provides the audio. */
  show: (isCamera: boolean) => boolean;
  fill: (sound: Sound | undefined) => void;
  read: () => Sound;
}

export function cameraSound(admin: boolean, onChange: () => void): CameraSound {
  const picker = new CardPicker(admin, {
    kind: "audio",
    name: "sound.device",
    label: "panel.pull.sound",
    none: "panel.pull.sound.camera",
  });
  picker.select.addEventListener("change", onChange);
  const offset = el("input", { name: "sound.offset", type: "number", min: "-2000", max: "5000" });
  const gain = el("input", { name: "sound.gain", type: "number", min: "-30", max: "30" });
  const channels = el("select", { name: "sound.channels", disabled: !admin });
  channels.append(...channelModes.map((value) => text("option", `panel.capture.channels.${value}`, { value })));
  const cardRows = [
    row("panel.pull.sound.offset", offset, "panel.pull.sound.offset.hint"),
    row("panel.capture.channels", channels),
    row("panel.capture.gain", gain, "panel.capture.gain.hint"),
  ];
  let isSet = false;
  let listed = false;

  return {
    rows: [...picker.rows, ...cardRows],
    show: (isCamera) => {
      if (isCamera && admin && !listed) {
        listed = true;
        void picker.load().then(onChange);
      }
      const usesCard = isCamera && picker.chosen() !== undefined;
      for (const pickerRow of picker.rows) pickerRow.hidden = !isCamera || !(isSet || picker.hasCards);
      for (const cardRow of cardRows) cardRow.hidden = !usesCard;
      return usesCard;
    },
    fill: (sound) => {
      isSet = sound !== undefined;
      picker.choose(sound);
      offset.value = String(sound?.offset ?? 0);
      gain.value = String(sound?.gain ?? 0);
      channels.value = sound?.channels ?? "stereo";
    },
    read: () => ({
      ...(picker.chosen() ?? { node: "", device: "" }),
      offset: Number(offset.value),
      gain: Number(gain.value),
      channels: channelModes[channels.selectedIndex] ?? "stereo",
    }),
  };
}
