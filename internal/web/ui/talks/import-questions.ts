// Asks about the parts of an import that are implausible.
import type { ImportedProgram } from "../api/talks.ts";
import { el } from "../dom.ts";
import { Mistake } from "../form.ts";
import { t } from "../i18n.ts";
import { text } from "../studio/text.ts";
import { drawColumns } from "./import-columns.ts";
import type { ImportedRow, Review } from "./import-corrections.ts";
import { drawRow, field, nameOf, RowPages } from "./import-row-list.ts";

type Question = ImportedProgram["questions"][number];

const rowsPerQuestion = 4;

/** Offers this year and the next, by the browser's clock. */
function yearSelect({ corrections, changed }: Review): HTMLElement {
  const now = new Date().getFullYear();
  const select = el(
    "select",
    { name: "year", "data-control": "year", "aria-label": t("importreview.year") },
    text("option", "importreview.year.keep", { value: "0" }),
    ...[now, now + 1].map(String).map((year) => text("option", "importreview.year.move", { value: year }, { year })),
  );
  select.value = String(corrections.year);
  select.addEventListener("change", () => {
    corrections.year = Number(select.value);
    changed();
  });
  return field(select);
}

function newDayCheckbox(row: ImportedRow, { corrections, changed }: Review): HTMLElement {
  const input = el("input", {
    type: "checkbox",
    checked: corrections.newDays.has(row.id),
    "data-control": `day ${row.id}`,
    "aria-label": `${t("importreview.newDay")}: ${nameOf(row)}`,
  });
  input.addEventListener("change", () => {
    if (input.checked) corrections.newDays.add(row.id);
    else corrections.newDays.delete(row.id);
    changed();
  });
  return el("label", { class: "check import-extra" }, input, text("span", "importreview.newDay"));
}

/** Reports whether the organizer has answered a question about a row by correcting it. */
function isCorrected({ code }: Question, row: string, { corrections }: Review): boolean {
  if (code === "far_year") return corrections.year !== 0;
  if (code === "times_restart") return corrections.newDays.has(row);
  return (code === "unsure_break" || code === "maybe_cancelled") && corrections.rows.has(row);
}

/** Draws a file's questions, and remembers which are answered and how many rows of each are shown. */
export class Questions {
  private readonly pages = new Map<string, RowPages>();
  /** Holds "CODE ROW", so that a question is asked again if it comes to concern another row. */
  private readonly accepted = new Set<string>();
  private checkboxes: HTMLInputElement[] = [];

  /** Throws if a question has no answer. */
  requireAnswers(): void {
    const open = this.checkboxes.find(({ checked }) => !checked);
    if (open) throw new Mistake(open, "importreview.unanswered");
  }

  draw(review: Review): HTMLElement[] {
    this.checkboxes = [];
    const byID = new Map(review.imported.rows.map((row) => [row.id, row]));
    // ImportConsent asks about those of the talks that have no answer yet.
    const questions = review.imported.questions.filter(({ code }) => code !== "unclear_consent");
    return questions.map((question) => {
      const rows = question.rows.flatMap((id) => byID.get(id) ?? []);
      const prompt = text("p", `importreview.ask.${question.code}`, { id: `import-ask-${question.code}` });
      const attributes = { class: "notice import-question", role: "group", "aria-labelledby": prompt.id };
      return el("div", attributes, prompt, ...this.answers(question, rows, review), this.acceptance(question, review));
    });
  }

  /** Returns the checkbox that accepts a result, unless corrections have answered the question. */
  private acceptance(question: Question, review: Review): HTMLElement | undefined {
    const { code, rows, columns = [] } = question;
    const keys = [...rows, ...columns.map(String)]
      .filter((row) => !isCorrected(question, row, review))
      .map((row) => `${code} ${row}`);
    if (keys.length === 0) return undefined;
    const input = el("input", {
      type: "checkbox",
      checked: keys.every((key) => this.accepted.has(key)),
      "data-control": `accept ${code}`,
      "aria-describedby": `import-ask-${code}`,
    });
    input.addEventListener("change", () => {
      for (const key of keys) {
        if (input.checked) this.accepted.add(key);
        else this.accepted.delete(key);
      }
    });
    this.checkboxes.push(input);
    return field(el("label", { class: "check" }, input, text("span", "importreview.accept")));
  }

  private answers({ code, columns }: Question, rows: ImportedRow[], review: Review): HTMLElement[] {
    if (code === "far_year") {
      const years = new Set(rows.flatMap(({ start }) => (start ? new Date(start).getFullYear() : [])));
      return [el("strong", {}, [...years].join(", ")), yearSelect(review)];
    }
    if (code === "odd_room") return [el("strong", { dir: "auto" }, rows.map(({ room }) => room).join(" · "))];
    if (code === "unknown_column") return [drawColumns(review, columns)];
    const pages = this.pages.get(code) ?? new RowPages(rowsPerQuestion);
    this.pages.set(code, pages);
    const newDay = (row: ImportedRow) => (code === "times_restart" ? newDayCheckbox(row, review) : undefined);
    return [pages.draw(rows, (row) => drawRow(row, review, newDay(row)))];
  }
}
