// Forms: one way to send them, to say that it worked, and to say what did not.
import { el, find } from "./dom.ts";
import { explain, goLogIn, Mistake, showFailure } from "./failure.ts";
import { Failure } from "./api/call.ts";
import { hush, label, say, type Args, type Key } from "./i18n.ts";
import { icon, setIcon } from "./icons.ts";
import { FormEdits } from "./parts/form-edits.ts";
import { reveal } from "./parts/reveal.ts";
import { showUnsaved, trackUnsaved, unsavedNote } from "./parts/unsaved.ts";
import "./words/form.ts";

export { Mistake };

export interface Sending {
  /**
   * Does what the form is for. Throws a Mistake or a Failure. It may return a text to replace done.
   * It calls keepUnsaved if it ends without storing the fields, as after a test or a declined question.
   */
  send: (pressed: HTMLElement | null, keepUnsaved: () => void) => Promise<Key | void>;
  /** The fields are not worth a warning when the page is left, like those of a login or a download. */
  transient?: boolean;
  /** Replaces the comparison of the form's fields, for a form that knows better what is unsaved. */
  hasChanges?: () => boolean;
  /** What is said when it is done; nothing where the page goes elsewhere. */
  done?: Key;
  /** Words for failures that mean something here. */
  explain?: (failure: Failure) => { key: Key; args?: Args } | undefined;
}

/** Sends a form by what it is for. The form has a button of type submit; the line of its outcome is put behind that, or behind an invalid field. */
export function onSubmit(form: HTMLFormElement, { send, done, transient, hasChanges, explain: special }: Sending): void {
  const button = find<HTMLButtonElement>("button[type=submit]", form);
  const outcome = el("p", { class: "outcome", role: "status" });
  const home = button.closest(".form-actions") ?? button;
  home.append(outcome);
  form.noValidate = true;
  let busy = false;
  const note = unsavedNote();
  const edits = transient || hasChanges ? undefined : new FormEdits(form);
  const isEdited = hasChanges ?? (() => edits?.hasChanges ?? false);
  // A form without a text for done may be opening the next page while it is busy.
  if (!transient) trackUnsaved({ element: form, hasChanges: () => isEdited() || (busy && done !== undefined) });
  let invalid: HTMLElement | undefined;
  form.addEventListener("input", () => {
    if (!busy) clear();
  });
  const clear = () => {
    hush(outcome);
    note.remove();
    outcome.className = "outcome";
    outcome.setAttribute("role", "status");
    if (outcome.parentNode !== home) home.append(outcome);
    invalid?.removeAttribute("aria-invalid"); // it may be outside the form
    for (const field of form.querySelectorAll("[aria-invalid]")) field.removeAttribute("aria-invalid");
  };
  form.addEventListener("submit", async (e) => {
    e.preventDefault();
    if (busy) return;
    clear();
    busy = true;
    const pressed = e.submitter ?? button;
    pressed.setAttribute("aria-disabled", "true");
    const keepUnsaved = edits?.clear() ?? (() => undefined);
    try {
      checkFields(form);
      const result = await send(e.submitter, keepUnsaved);
      // Some callers return the node's reply.
      const text = typeof result === "string" ? result : done;
      if (text) {
        say(outcome, text);
        outcome.classList.add("good");
        if (!transient) outcome.after(note);
      }
    } catch (error) {
      keepUnsaved();
      if (error instanceof Failure && error.status === 401 && !special?.(error)) {
        goLogIn();
        return;
      }
      const told = (error instanceof Failure && special?.(error)) || explain(error);
      invalid = error instanceof Mistake ? error.field : rejectedField(form, error);
      // A status is not announced reliably just after it has moved, but an alert is.
      if (invalid) outcome.setAttribute("role", "alert");
      invalid?.closest(".form-row > *")?.after(outcome);
      say(outcome, told.key, told.args);
      outcome.classList.add("bad");
      invalid?.setAttribute("aria-invalid", "true");
      if (invalid) reveal(invalid);
      invalid?.focus();
    } finally {
      busy = false;
      pressed.removeAttribute("aria-disabled");
      showUnsaved();
      form.dispatchEvent(new Event("shoal:sent", { bubbles: true }));
    }
  });
}

/** The fields meant by the errors that name none. */
const takenFields: Record<string, string> = { name_taken: "username", email_taken: "email" };

/** Returns the visible field whose value the node rejected, if there is one. */
function rejectedField(form: HTMLFormElement, error: unknown): HTMLElement | undefined {
  const names = error instanceof Failure ? [...error.fields.map((path) => path.split(".").at(-1)), takenFields[error.code]] : [];
  return [...form.querySelectorAll<HTMLInputElement>("[name]")].find((field) => names.includes(field.name) && !field.closest("[hidden]"));
}

/** Shows settings once they stand in their fields: sent before, what the fields begin with would take their place. */
export async function showFilled(settings: HTMLElement, fill: () => Promise<void>): Promise<void> {
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  settings.before(failure);
  const look = async () => {
    try {
      await fill();
      settings.hidden = false;
      showFailure(failure, undefined);
    } catch (e) {
      showFailure(failure, e, () => void look());
      reveal(failure);
    }
  };
  settings.hidden = true;
  await look();
}

/** The browser's own checks, in the page's own words and language. */
function checkFields(form: HTMLFormElement): void {
  for (const field of form.querySelectorAll<HTMLInputElement | HTMLTextAreaElement | HTMLSelectElement>("input, textarea, select")) {
    if (field.disabled || !field.willValidate || field.closest("[hidden]")) continue;
    const { validity, value } = field;
    const { min = "", max = "", minLength = 0 } = field as HTMLInputElement;
    // validity.tooShort is about what was typed only, not about what a password manager put in.
    if (value !== "" && value.length < minLength) throw new Mistake(field, "form.short", { n: String(minLength) });
    const blank = field.required && field.type === "text" && value.trim() === "";
    if (validity.valueMissing || blank) throw new Mistake(field, "form.missing");
    if (validity.valid) continue;
    if (validity.rangeUnderflow) throw new Mistake(field, "form.least", { n: min });
    if (validity.rangeOverflow) throw new Mistake(field, "form.most", { n: max });
    if (validity.patternMismatch) throw new Mistake(field, "form.name");
    throw new Mistake(field, "form.wrong");
  }
}

/** A button in a password's field that shows what is typed. */
export function addReveal(field: HTMLInputElement): void {
  const sign = icon("eye");
  const button = el("button", { type: "button", class: "control reveal", "aria-pressed": "false" }, sign);
  label(button, "form.reveal");
  button.addEventListener("click", () => {
    const shown = field.type === "password";
    field.type = shown ? "text" : "password";
    setIcon(sign, shown ? "eyeOff" : "eye");
    button.setAttribute("aria-pressed", String(shown));
  });
  const box = el("div", { class: "with-control" });
  field.replaceWith(box);
  box.append(field, button);
}

/** Finds a field by its name. */
export function field<T extends HTMLElement = HTMLInputElement>(form: HTMLFormElement, name: string): T {
  return find<T>(`[name="${name}"]`, form);
}

/** A list that was typed, one entry per line or between commas. */
export function entries(text: string, separator: RegExp = /[\n,]/): string[] {
  return [...new Set(text.split(separator).map((s) => s.trim()).filter(Boolean))];
}
