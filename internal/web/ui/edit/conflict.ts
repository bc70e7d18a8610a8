// What a form says when two people have changed the same thing.
import { Mistake } from "../form.ts";
import { t, time } from "../i18n.ts";
import "../words/conflict.ts";
import { type Change, merge, type Secrets } from "./merge.ts";

type Control = HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement;

const maxValueLength = 200;

/** A control belongs to the field that its data-field attribute or the end of its name gives. */
function controlsOf(form: HTMLFormElement, field: string): Control[] {
  const all = [...form.querySelectorAll<Control>("input, select, textarea")];
  return field ? all.filter(({ dataset, name }) => (dataset["field"] ?? name.split(".").at(-1)) === field) : [];
}

function labelOf(control: Control): string {
  const label = control.labels?.[0];
  return (label?.querySelector("strong") ?? label)?.textContent?.trim() ?? "";
}

/** Reports whether a control is one of several that make a choice together. */
function isOption(control: Control): boolean {
  return control.type === "radio" || (control.type === "checkbox" && control.value !== "on");
}

/** Returns a value as its controls would show it. */
function describeValue(value: unknown, controls: Control[]): string {
  const [control] = controls;
  if (Array.isArray(value)) return value.map((item) => describeValue(item, controls)).join(", ");
  const text = String(value ?? "");
  if (control instanceof HTMLSelectElement) return [...control.options].find((o) => o.value === text)?.text ?? text;
  const option = controls.find((other) => isOption(other) && other.value === text);
  if (option) return labelOf(option);
  if (typeof value === "boolean" || control?.type === "checkbox") return t(value ? "conflict.on" : "conflict.off");
  if (text && control?.type === "datetime-local") return time(new Date(text));
  return text.length > maxValueLength ? `${text.slice(0, maxValueLength)}…` : text;
}

function describe(change: Change, form: HTMLFormElement): string {
  const controls = controlsOf(form, change.field);
  const [control] = controls;
  const legend = control && isOption(control) && control.closest("fieldset")?.querySelector("legend")?.textContent;
  const name = [change.entry, legend || (control && labelOf(control))].filter(Boolean).join(" › ");
  if (!name) return t(change.kind === "removed" ? "conflict.turnedOff" : "conflict.elsewhere");
  if (change.kind !== "set") return t(`conflict.${change.kind}`, { name });
  if (!control) return t("conflict.changed", { name });
  const value = describeValue(change.value, controls);
  return value ? t("conflict.set", { name, value }) : t("conflict.emptied", { name });
}

/** An edit of a value that others may change too. */
export class Draft<Value> {
  private readonly shown = new Set<string>();

  /** @param base is the value that the user has seen */
  constructor(public base: Value) {}

  /**
   * Returns the value to save, with the changes of both sides. It throws a Mistake that describes any
   * conflict. Saving again then replaces what the user has been shown, and nothing else.
   */
  resolve(form: HTMLFormElement, mine: Value, theirs: Value, secrets?: Secrets): Value {
    const { value, conflicts } = merge(this.base, mine, theirs, secrets);
    const keyOf = (change: Change) => JSON.stringify(change.kind === "secret" ? [change, theirs] : change);
    if (conflicts.every((change) => this.shown.has(keyOf(change)))) return value;
    for (const change of conflicts) this.shown.add(keyOf(change));
    const changes = [...new Set(conflicts.map((change) => describe(change, form)))].join(" ");
    const controls = conflicts.flatMap(({ field }) => controlsOf(form, field));
    const control = controls.length === 1 ? controls[0] : undefined;
    throw new Mistake(control ?? form.querySelector("[type=submit]") ?? form, "conflict.text", { changes });
  }
}
