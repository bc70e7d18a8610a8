// The plain case of a shared form: each control holds one field.
import type { Fields } from "./shared-fields.ts";

/** Returns fill and read for controls that have the names of their fields. A checkbox is a boolean. */
export function namedControls<Value extends Record<string, string | boolean>>(
  form: HTMLFormElement,
  names: readonly (keyof Value & string)[],
): Pick<Fields<Value>, "fill" | "read"> {
  const controls = names.map((name) => [name, form.elements.namedItem(name) as HTMLInputElement] as const);
  return {
    fill: (value) => {
      for (const [name, control] of controls) {
        if (control.type === "checkbox") control.checked = Boolean(value[name]);
        else control.value = String(value[name]);
      }
    },
    read: () => {
      const readOne = ({ type, checked, value }: HTMLInputElement) => (type === "checkbox" ? checked : value.trim());
      return Object.fromEntries(controls.map(([name, control]) => [name, readOne(control)])) as Value;
    },
  };
}
