// Lists rows of an imported file, each with a choice of what it is.
import { el } from "../dom.ts";
import { known, number, t, time } from "../i18n.ts";
import { text } from "../studio/text.ts";
import type { ImportedRow, Review } from "./import-corrections.ts";

export const kinds = ["talk", "break", "heading", "left_out"] as const;

/** Gives a control the look of a form's field. */
export const field = (control: HTMLElement) => el("div", { class: "form-row" }, control);

/** Returns a row's place in the file and in the program. */
function placeOf({ line, room, start }: ImportedRow): string {
  const parts = [line && t("importreview.line", { n: number(line) }), room, start && time(new Date(start))];
  return parts.filter(Boolean).join(" · ");
}

/** Returns a name that tells a row's controls from those of other rows. */
export function nameOf(row: ImportedRow): string {
  return [row.text, placeOf(row)].filter(Boolean).join(", ");
}

function kindSelect(row: ImportedRow, { corrections, changed }: Review): HTMLElement {
  const options = corrections.guessFor(row) === "joined" ? (["joined", ...kinds] as const) : kinds;
  const select = el(
    "select",
    { "data-control": `kind ${row.id}`, "aria-label": nameOf(row) },
    ...options.map((kind) => text("option", `importreview.kind.${kind}`, { value: kind })),
  );
  select.value = corrections.kindOf(row);
  select.addEventListener("change", () => {
    corrections.setKind(row, options[select.selectedIndex] ?? row.kind);
    changed();
  });
  return field(select);
}

/** Asks for the start of a table's row that should be imported, but has no usable time. */
function startInput(row: ImportedRow, { imported, corrections, changed }: Review): HTMLElement | undefined {
  const correction = corrections.rows.get(row.id);
  const isWanted = correction?.kind === "talk" || correction?.kind === "break";
  if (!isWanted || imported.tableColumns.length === 0) return undefined;
  if (correction.start === "" && row.kind !== "left_out") return undefined;
  const input = el("input", { type: "time", value: correction.start, "data-control": `start ${row.id}` });
  // The input changes with each digit, and a new preview would replace it. It is therefore read at the end.
  const apply = () => {
    if (correction.start === input.value) return;
    correction.start = input.value;
    changed();
  };
  input.addEventListener("blur", apply);
  input.addEventListener("keydown", (event) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    apply();
  });
  return el("label", { class: "form-row import-extra" }, text("span", "talkedit.start"), input);
}

/** Returns a list item. The extra control answers a question about the row. */
export function drawRow(row: ImportedRow, review: Review, extra?: HTMLElement): HTMLElement {
  const reason = `importreview.reason.${row.reason}`;
  const hint = [placeOf(row), known(reason) && t(reason)].filter(Boolean).join(" · ");
  const description = el(
    "div",
    {},
    el("span", { dir: "auto" }, row.text || t("importreview.reason.untitled")),
    el("span", { class: "hint" }, hint),
    row.detail && el("span", { class: "hint", lang: "en" }, row.detail),
  );
  return el("li", {}, description, kindSelect(row, review), startInput(row, review), extra);
}

/** Shows the first rows of a list, and more on request, because a file can have thousands. */
export class RowPages {
  private limit: number;

  constructor(private readonly pageSize: number) {
    this.limit = pageSize;
  }

  draw(rows: ImportedRow[], drawItem: (row: ImportedRow) => HTMLElement): HTMLElement {
    const list = el("ul", { class: "import-list" }, ...rows.slice(0, this.limit).map(drawItem));
    const more = text("button", "importreview.more", {
      type: "button",
      class: "button",
      hidden: rows.length <= this.limit,
    });
    more.addEventListener("click", () => {
      const added = rows.slice(this.limit, this.limit + this.pageSize).map(drawItem);
      this.limit += this.pageSize;
      list.append(...added);
      added[0]?.querySelector("select")?.focus();
      more.hidden = rows.length <= this.limit;
    });
    return el("div", {}, list, more);
  }
}
