// Lists the columns of an imported table, each with a choice of what it holds.
import { el } from "../dom.ts";
import { type Key, known, t } from "../i18n.ts";
import { text } from "../studio/text.ts";
import type { ImportedColumn, Review } from "./import-corrections.ts";
import { field } from "./import-row-list.ts";

const roles: Record<ImportedColumn["role"], Key> = {
  title: "talkedit.name",
  room_titles: "importreview.role.room_titles",
  speakers: "talkedit.speakers",
  room: "talkedit.import.room",
  date: "importreview.role.date",
  start: "talkedit.start",
  end: "importreview.role.end",
  duration: "talkedit.minutes",
  abstract: "talkedit.abstract",
  type: "importreview.role.type",
  do_not_record: "talkedit.doNotRecord",
  record: "importreview.role.record",
  end_date: "importreview.role.end_date",
  zone: "importreview.role.zone",
  all_day: "importreview.role.all_day",
  ignored: "importreview.kind.left_out",
};

/** The roles that several columns of a list can have. */
const repeatable = ["room_titles", "speakers", "ignored"];

function drawColumn(column: ImportedColumn, { imported, corrections, changed }: Review): HTMLElement {
  const name = column.heading || t("talkedit.import.column", { n: String(column.number) });
  const select = el(
    "select",
    { "data-control": `column ${column.id}`, "aria-label": name },
    ...Object.entries(roles).map(([value, key]) => text("option", key, { value })),
  );
  select.value = column.role;
  select.addEventListener("change", () => {
    const isGrid = imported.tableColumns.some(({ role }) => role === "room_titles");
    // A title makes a table a list, so it also ends the choices that made it a grid.
    const replaced = select.value === "title" ? ["title", "room_titles"] : [select.value];
    if (select.value === "title" || (!isGrid && !repeatable.includes(select.value))) {
      for (const [id, role] of corrections.columns) if (replaced.includes(role)) corrections.columns.delete(id);
    }
    corrections.columns.set(column.id, select.value);
    changed();
  });
  const reason = `importreview.reason.${column.reason}`;
  const hint = [column.example, column.room !== column.heading && column.room, known(reason) && t(reason)];
  const description = el(
    "div",
    {},
    el("span", { dir: "auto" }, name),
    el("span", { class: "hint" }, hint.filter(Boolean).join(" · ")),
  );
  return el("li", {}, description, field(select));
}

/** Lists the columns with the given IDs, or else all. */
export function drawColumns(review: Review, ids?: number[]): HTMLElement {
  const columns = review.imported.tableColumns.filter(({ id }) => ids?.includes(id) ?? true);
  return el("ul", { class: "import-list" }, ...columns.map((column) => drawColumn(column, review)));
}
