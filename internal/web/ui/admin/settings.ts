// Forms that edit a part of the instance's settings.

import { fromField, toField } from "../amounts.ts";
import { type Settings, settingsUrl } from "../api/admin.ts";
import { find } from "../dom.ts";
import { namedControls } from "../edit/named-controls.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { onSubmit } from "../form.ts";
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
  const all = Object.entries(formats as Record<string, Format>);
  // The values are compared as the fields show them, so that rounding changes nothing.
  const shared = new SharedForm<Settings, Record<string, string | boolean>>(form, {
    url: settingsUrl,
    ...namedControls(form, Object.keys(formats)),
    pick: (settings) => {
      const saved = part(settings) as Record<string, string | boolean>;
      const shown = (value: string | boolean = "", format: Format) =>
        format ? toField(Number(value), ...format) : value;
      return Object.fromEntries(all.map(([name, format]) => [name, shown(saved[name], format)]));
    },
    show: (settings) => summarize(selector, () => describe(part(settings))),
    body: (_, settings, changed) => {
      for (const [name, format] of all) {
        const value = changed[name];
        if (value !== undefined)
          Reflect.set(part(settings), name, format ? fromField(String(value), ...format) : value);
      }
      return settings;
    },
  });
  onSubmit(form, { send: () => shared.save(), done: "form.saved" });
  void shared.start();
}
