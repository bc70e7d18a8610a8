// What the user has changed in a form. Scripts fill fields at any time, so a field counts as edited
// only if its value changed during the user's input or click.
import { showUnsaved } from "./unsaved.ts";

type Field = HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement;
/** A field that is not in the form has the value undefined. */
type Values = Map<Field, string | undefined>;

const editsByForm = new WeakMap<HTMLFormElement, FormEdits>();

function readField(field: Field, fields: Field[]): string {
  if (field instanceof HTMLSelectElement) return [...field.selectedOptions].map((option) => option.value).join("\n");
  if (field instanceof HTMLTextAreaElement) return field.value;
  if (field.type === "checkbox") return String(field.checked);
  if (field.type !== "radio") return field.value;
  return fields.find((other) => other.name === field.name && other.matches(":checked"))?.value ?? "";
}

function readForm(form: HTMLFormElement): Values {
  const fields = [...form.querySelectorAll<Field>("input, textarea, select")].filter(
    (field) => field.type !== "search" && !field.hasAttribute("readonly"),
  );
  return new Map(fields.map((field) => [field, readField(field, fields)]));
}

function isSameControl(field: Field, target: EventTarget | null): boolean {
  return (
    field === target || (field.type === "radio" && target instanceof HTMLInputElement && target.name === field.name)
  );
}

/** A password manager fills fields that the user has not visited. */
function isAutofill({ target }: Event): boolean {
  return target instanceof Element && target !== document.activeElement && target.matches(":autofill");
}

export class FormEdits {
  /** The value that each edited field had before. */
  private saved: Values = new Map();
  /** The values before the user's next input. */
  private latest: Values = new Map();

  constructor(private readonly form: HTMLFormElement) {
    editsByForm.set(form, this);
    for (const type of ["focusin", "pointerdown", "keydown", "beforeinput"]) {
      form.addEventListener(type, () => (this.latest = readForm(form)), { capture: true });
    }
    form.addEventListener("reset", () => this.clear());
    for (const type of ["input", "change", "click"]) {
      form.addEventListener(type, (event) => this.observe(event), { capture: true });
    }
  }

  get hasChanges(): boolean {
    return this.edited.length > 0;
  }

  get edited(): Field[] {
    if (this.saved.size === 0) return [];
    const now = readForm(this.form);
    return [...this.saved].flatMap(([field, value]) => (now.get(field) === value ? [] : field));
  }

  /** Treats the fields as saved. The returned function takes that back. */
  clear(): () => void {
    const before = this.saved;
    this.saved = new Map();
    this.latest = readForm(this.form);
    return () => {
      this.saved = new Map([...this.saved, ...before]);
    };
  }

  private observe(event: Event): void {
    const { target } = event;
    // A submit button's click saves, and a label's is followed by one on its field.
    if (
      isAutofill(event) ||
      (target instanceof Element && target.closest("[type=submit], label") && event.type === "click")
    )
      return;
    const before = readForm(this.form);
    // The field itself has already changed. Its handlers, which may change others, have not run yet.
    for (const field of before.keys()) {
      if (event.type !== "click" && isSameControl(field, target)) before.set(field, this.latest.get(field));
    }
    const compare = (last: Event) => last === event && this.record(before);
    const listening = new AbortController();
    document.addEventListener(event.type, compare, { signal: listening.signal });
    setTimeout(() => listening.abort());
  }

  private record(before: Values): void {
    const now = readForm(this.form);
    for (const field of new Set([...before.keys(), ...now.keys()])) {
      if (before.get(field) !== now.get(field) && !this.saved.has(field)) this.saved.set(field, before.get(field));
    }
  }
}

/** Call it when something other than the form's Save has stored or replaced what its fields show. */
export function markSaved(form: HTMLFormElement): void {
  editsByForm.get(form)?.clear();
  showUnsaved();
}

/** Returns the fields with the user's unsaved edits. */
export function editedFields(form: HTMLFormElement): Field[] {
  return editsByForm.get(form)?.edited ?? [];
}
