// The dialog that reads a conference's schedule.
import { Failure } from "../api/call.ts";
import { type ImportedProgram, readProgramFile } from "../api/talks.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { onSubmit } from "../form.ts";
import { known, language, t } from "../i18n.ts";
import { filePicker } from "../parts/file-picker.ts";
import { row, text } from "../studio/panel.ts";
import { ImportReview } from "./import-review.ts";
import type { Draft } from "./merge.ts";
import type { BreakChoices } from "./preview.ts";
import "../words/talkedit.ts";

const typingDelay = 700; // ms
/** The choice of a title column that makes a table a grid. */
const everyColumn = -1;

/** Returns the local date as YYYY-MM-DD. */
function today(): string {
  const now = new Date();
  return new Date(now.getTime() - now.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
}

function templateLink(): HTMLElement {
  // Excel reads UTF-8 only after a byte order mark.
  const csv = `\ufeff${t("talkedit.template.headings")}\r\n${t("talkedit.template.row", { date: today() })}\r\n`;
  const href = `data:text/csv;charset=utf-8,${encodeURIComponent(csv)}`;
  return text("a", "talkedit.template", { href, download: "program.csv" });
}

export interface Room extends Draft {
  name: string;
}

/** What is done with a file's rooms. */
export interface ImportTarget {
  fields: Node[];
  preview: Node;
  /** Returns the Break checkboxes of each room in the preview. */
  breakChoices: () => BreakChoices[];
  /**
   * @param isNewFile is false if the file and its rooms are the same as before
   * @param chosenTalks has the IDs of the entries that the organizer has made talks
   */
  show: (rooms: Room[], isNewFile: boolean, chosenTalks: string[]) => void;
  save: () => Promise<void>;
}

function columnOptions({ columns = [] }: ImportedProgram): HTMLElement[] {
  const options = columns.map(({ number, heading }) =>
    el("option", { value: String(number) }, heading || t("talkedit.import.column", { n: String(number) })),
  );
  return [text("option", "talkedit.import.everyColumn", { value: String(everyColumn) }), ...options];
}

export function openImportDialog(target: ImportTarget): HTMLFormElement {
  const file = el("input", { name: "file", type: "file", required: true });
  const date = el("input", { name: "date", type: "date", value: today(), min: "1970-01-01", max: "2199-12-31" });
  const dateRow = row("talkedit.import.date", date);
  const monthFirst = el("input", { name: "monthFirst", type: "checkbox" });
  monthFirst.checked = new Intl.DateTimeFormat().formatToParts()[0]?.type === "month";
  const monthFirstRow = row("talkedit.import.monthFirst", monthFirst);
  const afternoon = el("input", { name: "afternoon", type: "checkbox", checked: true });
  const afternoonRow = row("talkedit.import.afternoon", afternoon);
  const titleColumn = el("select", { name: "titleColumn" });
  const titleColumnRow = row("talkedit.import.titleColumn", titleColumn);
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const notes = el("div", { role: "status" });
  const submit = text("button", "talkedit.import", { type: "submit", class: "button strong" });
  const questions = el("div", { class: "import-part" });
  const account = el("div", { class: "import-part" });
  const result = el(
    "div",
    { class: "form", hidden: true },
    questions,
    titleColumnRow,
    ...target.fields,
    notes,
    monthFirstRow,
    afternoonRow,
    dateRow,
    account,
    el("div", { class: "form-actions" }, submit),
    target.preview,
  );
  const form = el(
    "form",
    { id: "import-form", class: "form" },
    row("talkedit.import.file", file, "talkedit.import.hint"),
    el("p", {}, templateLink()),
    failure,
    result,
  );
  filePicker(file);

  let shownRooms = "";
  let review = newReview();

  function newReview(): ImportReview {
    const created = new ImportReview(target.breakChoices, () => read(typingDelay));
    questions.replaceChildren(created.questions);
    account.replaceChildren(...created.account);
    return created;
  }

  function show(imported: ImportedProgram): void {
    const rooms = imported.rooms.map((room) => ({ ...room, breaks: imported.breaks }));
    const roomNames = JSON.stringify(rooms.map(({ name }) => name));
    const chosen = imported.rows.filter(({ kind, reason }) => kind === "talk" && reason === "chosen");
    const chosenTalks = chosen.flatMap(({ talks }) => talks ?? []);
    target.show(rooms, result.hidden === true || roomNames !== shownRooms, chosenTalks);
    shownRooms = roomNames;
    review.show(imported);
    titleColumnRow.hidden = imported.titleColumn === undefined;
    titleColumn.replaceChildren(...columnOptions(imported));
    titleColumn.value = String(imported.titleColumn);
    afternoonRow.hidden = !imported.notes.includes("afternoon");
    monthFirstRow.hidden = !imported.notes.includes("date_order");
    dateRow.hidden = !imported.notes.includes("assumed_date");
    const names = imported.breaks.length > 0 ? [...imported.notes, "breaks"] : imported.notes;
    const keys = names.map((note) => `talkedit.note.${note}`).filter(known);
    const items = keys.map((key) => text("li", key));
    notes.replaceChildren(items.length > 0 ? el("ul", { class: "notice import-notes" }, ...items) : "");
    result.hidden = false;
  }

  let latestChange = 0;

  /** Reads the file with the current choices. The outdated preview cannot be saved meanwhile. */
  async function read(delay: number): Promise<void> {
    const change = ++latestChange;
    submit.disabled = true;
    await new Promise((resolve) => setTimeout(resolve, delay));
    const picked = file.files?.[0];
    showFailure(failure, undefined);
    if (!picked || change !== latestChange) return;
    try {
      const imported = await readProgramFile(picked, {
        date: date.value || today(),
        monthFirst: monthFirst.checked,
        clock24: !afternoon.checked,
        titleColumn: Number(titleColumn.value),
        ...review.corrections.query(),
      });
      if (change !== latestChange) return;
      show(imported);
      submit.disabled = imported.rooms.length === 0;
    } catch (error) {
      if (change !== latestChange) return;
      // Many corrections in a row can reach the limit for imports.
      if (error instanceof Failure && error.status === 429) return read(1000 * Math.max(1, error.retryAfter));
      showFailure(failure, error);
      // Only the server's own text names the line and the talk.
      if (error instanceof Failure && error.code === "invalid_program" && language() !== "en")
        failure.append(el("p", { class: "hint", lang: "en" }, error.detail));
    }
  }

  file.addEventListener("change", () => {
    result.hidden = true;
    date.value = date.defaultValue;
    afternoon.checked = true;
    titleColumn.replaceChildren();
    review = newReview();
    void read(0);
  });
  titleColumn.addEventListener("change", () => review.corrections.columns.clear());
  for (const choice of [monthFirst, afternoon, titleColumn]) choice.addEventListener("change", () => read(0));
  date.addEventListener("change", () => read(typingDelay));
  target.preview.addEventListener("change", () => review.showKinds());
  onSubmit(form, {
    send: async (_, keepUnsaved) => {
      if (result.hidden) return keepUnsaved();
      review.requireAnswers();
      await target.save();
      form.closest("dialog")?.close();
    },
  });
  openDialog("import-dialog", { key: "talkedit.import" }, form);
  file.focus();
  return form;
}
