// Shows what an import has made of each row and column of a file, and lets the organizer correct it.
import type { ImportedProgram } from "../api/talks.ts";
import { el } from "../dom.ts";
import { number, t } from "../i18n.ts";
import { text } from "../studio/text.ts";
import { drawColumns } from "./import-columns.ts";
import { Corrections, type ImportedRow, type Review } from "./import-corrections.ts";
import { Questions } from "./import-questions.ts";
import { drawRow, field, kinds, RowPages } from "./import-row-list.ts";
import type { BreakChoices } from "./preview.ts";
import "../words/importreview.ts";

const rowsPerPage = 30;

/** Replaces a part's content, and returns the focus to the control that had it. */
function redraw(part: HTMLElement, ...content: Node[]): void {
  const focused = part.contains(document.activeElement) ? document.activeElement : null;
  const control = focused?.getAttribute("data-control");
  part.replaceChildren(...content);
  if (focused) (part.querySelector<HTMLElement>(`[data-control="${control}"]`) ?? part).focus({ preventScroll: true });
}

/** The review of one file. */
export class ImportReview {
  readonly corrections: Corrections;
  readonly questions = el("div", { id: "import-questions", class: "import-questions", tabindex: "-1" });
  private readonly asked = new Questions();
  private readonly filter = el("select", { name: "rowFilter", "aria-label": t("importreview.show") });
  private readonly rowList = el("div", { tabindex: "-1" });
  private readonly rowSummary = el("summary");
  private readonly rows = el(
    "details",
    { id: "import-rows", class: "more" },
    this.rowSummary,
    field(this.filter),
    this.rowList,
  );
  private readonly columnList = el("div", { tabindex: "-1" });
  private readonly columnSummary = el("summary");
  private readonly columns = el(
    "details",
    { id: "import-columns", class: "more" },
    this.columnSummary,
    this.columnList,
  );
  readonly account = [this.columns, this.rows];
  private pages = new RowPages(rowsPerPage);
  private review: Review | undefined;

  /** @param changed reads the file again with the corrections */
  constructor(
    breakChoices: () => BreakChoices[],
    private readonly changed: () => void,
  ) {
    this.corrections = new Corrections(breakChoices);
    this.filter.addEventListener("change", () => {
      this.pages = new RowPages(rowsPerPage);
      this.showRows();
    });
  }

  show(imported: ImportedProgram): void {
    const isFirst = this.review === undefined;
    this.review = { imported, corrections: this.corrections, changed: this.changed };
    const isEmpty = imported.rooms.length === 0;
    const problems = isEmpty ? [text("p", "importreview.empty", { class: "notice" })] : [];
    redraw(this.questions, ...problems, ...this.asked.draw(this.review));
    this.showColumns(this.review);
    this.showCounts(imported.rows);
    if (isFirst) {
      // What was left out is shown at once, because the program below cannot reveal it.
      this.rows.open = imported.rows.some(({ kind, reason }) => kind === "left_out" && reason !== "empty");
      this.filter.value = this.rows.open ? "left_out" : "";
      this.columns.open = isEmpty || imported.questions.some(({ code }) => code === "odd_room");
    }
    this.showRows();
  }

  /** Updates what the rows are after the preview has changed. The controls stay, because one may be in use. */
  showKinds(): void {
    const rows = this.review?.imported.rows ?? [];
    const byControl = new Map(rows.map((row) => [`kind ${row.id}`, row]));
    const selects = [this.questions, this.rowList].flatMap((part) => [...part.querySelectorAll("select")]);
    for (const select of selects) {
      const row = byControl.get(select.getAttribute("data-control") ?? "");
      if (row) select.value = this.corrections.kindOf(row);
    }
    this.showCounts(rows);
    if (this.filter.value === "talk" || this.filter.value === "break") this.showRows();
  }

  /** Throws if a question has no answer. */
  requireAnswers(): void {
    this.asked.requireAnswers();
  }

  /** A joined row is part of a talk, and a row that was left out stays so until it has a start. */
  private groupOf(row: ImportedRow): string {
    if (row.kind === "joined") return "talk";
    return row.kind === "talk" || row.kind === "break" ? this.corrections.kindOf(row) : row.kind;
  }

  private showColumns(review: Review): void {
    const all = review.imported.tableColumns;
    const ignored = all.filter(({ role }) => role === "ignored").length;
    this.columns.hidden = all.length === 0;
    this.columnSummary.textContent = t("importreview.columns", { n: number(all.length), left: number(ignored) });
    redraw(this.columnList, drawColumns(review));
  }

  private showCounts(rows: ImportedRow[]): void {
    const count = (kind: string) => number(rows.filter((row) => this.groupOf(row) === kind).length);
    this.rowSummary.textContent = t("importreview.rows", { n: number(rows.length), left: count("left_out") });
    const shown = this.filter.value;
    this.filter.replaceChildren(
      el("option", { value: "" }, `${t("importreview.all")} (${number(rows.length)})`),
      ...kinds.map((kind) => el("option", { value: kind }, `${t(`importreview.kind.${kind}`)} (${count(kind)})`)),
    );
    this.filter.value = shown;
  }

  private showRows(): void {
    const review = this.review;
    if (!review) return;
    // A corrected row stays where it was, so that the correction can be undone.
    const isShown = (row: ImportedRow) =>
      ["", this.groupOf(row), this.corrections.guessFor(row)].includes(this.filter.value);
    const list = this.pages.draw(review.imported.rows.filter(isShown), (row) => drawRow(row, review));
    redraw(this.rowList, list);
  }
}
