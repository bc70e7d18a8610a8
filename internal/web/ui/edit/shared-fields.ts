// The controls of a form for something that other people can edit at the same time.
import { editedFields } from "../parts/form-edits.ts";
import { Draft } from "./conflict.ts";
import { hasSecret, merge, same } from "./merge.ts";

export interface Fields<Value> {
  /** Puts a value into the controls. Each has the name of its field, so that a conflict can name it. */
  fill: (value: Value) => void;
  /** Returns what the controls show. It may throw a Mistake. */
  read: () => Value;
  /** The fields that replies omit. */
  secrets?: readonly string[] | undefined;
  /** Set if fill replaces the controls. The form then follows changes only while it is not in use. */
  redraws?: boolean | undefined;
}

export class SharedFields<Value> {
  private draft: Draft<Value> | undefined;
  /** The revision of the draft's base, or "" if that is unknown. */
  private revision = "";
  private isJustSaved = false;

  constructor(
    private readonly form: HTMLFormElement,
    private readonly fields: Fields<Value>,
  ) {}

  /** Shows a saved value in all controls. */
  reset(value: Value, revision = ""): void {
    this.fields.fill(value);
    this.draft = new Draft(value);
    this.revision = revision;
  }

  /** Shows a saved value in the controls that the user has not edited. */
  follow(theirs: Value, revision = ""): void {
    const { draft, form, fields } = this;
    // While a form is sent, its edits count as saved, but a conflict can bring them back.
    if (!form.querySelector("[type=submit][aria-disabled]")) this.isJustSaved = false;
    else if (draft && !this.isJustSaved) return;
    const isUnchanged = draft && same(draft.base, theirs) && !draft.base === !theirs;
    const hasEdits = editedFields(form).length > 0;
    if (isUnchanged) {
      if (!hasEdits || !this.revision) this.revision = revision;
    } else if (!draft || !(hasEdits || (fields.redraws && form.querySelector(":is(input, select):focus")))) {
      this.reset(theirs, revision);
    } else if (!fields.redraws) {
      this.followAroundEdits(draft, theirs, revision);
    }
  }

  private followAroundEdits(draft: Draft<Value>, theirs: Value, revision: string): void {
    const mine = this.readIfValid();
    if (!mine || !theirs || !draft.base || hasSecret(mine, this.fields.secrets ?? [])) return;
    const shown = merge(draft.base, mine, theirs).value;
    // The edited fields keep their old base, so that Save finds any conflict in them.
    draft.base = merge(mine, draft.base, theirs).value;
    this.revision = revision;
    keepEdits(this.form, () => this.fields.fill(shown));
  }

  private readIfValid(): Value | undefined {
    try {
      return this.read();
    } catch {
      return undefined; // Save reports the mistake
    }
  }

  /** Returns what the user has entered. A field that the form does not read counts as unchanged. */
  read(): Value {
    const mine = this.fields.read();
    return mine && { ...this.draft?.base, ...mine };
  }

  /** Merges the user's value with the saved one; see Draft.resolve. */
  resolve(mine: Value, theirs: Value, revision = ""): Value {
    if (!this.draft) throw new Error("the form has not been filled");
    const mayHaveChanged = this.revision !== "" && revision !== this.revision && same(this.draft.base, theirs);
    return this.draft.resolve(this.form, mine, theirs, { names: this.fields.secrets ?? [], mayHaveChanged });
  }

  /** Throws a Mistake if the saved value has a change that the user has not seen. */
  checkRemoval(theirs: Value): void {
    const draft: Draft<Value | null> | undefined = this.draft;
    draft?.resolve(this.form, null, theirs);
  }

  /** Records that the user's value has been saved. What they have typed since then stays an edit. */
  saved(mine: Value): void {
    this.draft = new Draft(mine);
    // Until the form is done, a reply from before the save can precede the one from after it.
    this.isJustSaved = true;
    this.form.addEventListener("shoal:sent", () => (this.isJustSaved = false), { once: true });
    this.revision = "";
  }
}

/** Calls fill, and then gives the edited controls their text and caret back. */
function keepEdits(form: HTMLFormElement, fill: () => void): void {
  const restores = editedFields(form).map((field) => {
    const { value, selectionStart, selectionEnd } = field as HTMLInputElement;
    return () => {
      if (field.value === value) return;
      field.value = value;
      if (typeof selectionStart === "number")
        (field as HTMLInputElement).setSelectionRange(selectionStart, selectionEnd);
    };
  });
  fill();
  for (const restore of restores) restore();
}
