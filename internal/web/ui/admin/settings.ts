// Forms that edit a part of the instance's settings.

import { fromField, toField } from "../amounts.ts";
import { getSettings, putSettings, type Settings } from "../api/admin.ts";
import { find } from "../dom.ts";
import { field, onSubmit, showFilled } from "../form.ts";
import { type Facts, summarize } from "./summary.ts";
import "../words/admin.ts";

/** For a number, the unit of its field and the value that an empty field stands for. Otherwise null. */
type Format = readonly [unit: number, none: number] | null;

/** Connects a form to the settings that part selects. Each field has the name of its setting. */
export function settingsForm<T extends object>(
  selector: string,
  part: (settings: Settings) => T,
  formats: { [K in keyof T]?: Format },
  describe: (saved: T) => ReturnType<Facts>,
): void {
  const form = find<HTMLFormElement>(selector);
  const fields = Object.entries(formats as Record<string, Format>).map(([name, format]) => ({
    name,
    format,
    input: field(form, name),
  }));
  onSubmit(form, {
    send: async () => {
      const settings = await getSettings(); // another page may have changed the rest
      for (const { name, format, input } of fields) {
        const value = format ? fromField(input.value, ...format) : input.value;
        Reflect.set(part(settings), name, input.type === "checkbox" ? input.checked : value);
      }
      await putSettings(settings);
      summarize(selector, () => describe(part(settings)));
    },
    done: "form.saved",
  });
  void showFilled(form, async () => {
    const saved = part(await getSettings());
    summarize(selector, () => describe(saved));
    const values = saved as Record<string, unknown>;
    for (const { name, format, input } of fields) {
      if (input.type === "checkbox") input.checked = Boolean(values[name]);
      else input.value = format ? toField(Number(values[name]), ...format) : String(values[name]);
    }
  });
}
