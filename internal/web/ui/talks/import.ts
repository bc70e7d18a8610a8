// The dialog that imports a room's talks from a conference's schedule.
import { Failure } from "../api/call.ts";
import { type ImportedProgram, maxTalks, readProgramFile, type Talk } from "../api/talks.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { Mistake, onSubmit } from "../form.ts";
import { known, language, t } from "../i18n.ts";
import { row, text } from "../studio/panel.ts";
import { mergeTalks } from "./merge.ts";
import { listByDay } from "./view.ts";

const typingDelay = 700; // ms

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

export function importTalks(
  stream: { uuid: string; name: string },
  existing: Talk[],
  save: (talks: Talk[]) => Promise<void>,
): void {
  const file = el("input", { name: "file", type: "file", required: true });
  const room = el("select", { name: "room" });
  const roomRow = row("talkedit.import.room", room, "talkedit.import.replaces");
  const date = el("input", { name: "date", type: "date", value: today(), min: "1970-01-01", max: "2199-12-31" });
  const dateRow = row("talkedit.import.date", date);
  const monthFirst = el("input", { name: "monthFirst", type: "checkbox" });
  monthFirst.checked = new Intl.DateTimeFormat().formatToParts()[0]?.type === "month";
  const monthFirstRow = row("talkedit.import.monthFirst", monthFirst);
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const notes = el("div", { role: "status" });
  const preview = el("div");
  const submit = text("button", "talkedit.import", { type: "submit", class: "button strong" });
  const result = el(
    "div",
    { class: "form", hidden: true },
    roomRow,
    notes,
    monthFirstRow,
    dateRow,
    el("div", { class: "form-actions" }, submit),
    preview,
  );
  const form = el(
    "form",
    { id: "import-form", class: "form" },
    row("talkedit.import.file", file, "talkedit.import.hint"),
    el("p", {}, templateLink()),
    failure,
    result,
  );
  let rooms: ImportedProgram["rooms"] = [];
  const chosen = () =>
    mergeTalks(existing, rooms[room.selectedIndex]?.talks ?? []).sort(
      (a, b) => Date.parse(a.start) - Date.parse(b.start),
    );
  const showPreview = () => preview.replaceChildren(...listByDay(chosen().slice(0, maxTalks), null, () => []));

  function show(imported: ImportedProgram): void {
    const previousRoom = room.selectedIndex;
    rooms = imported.rooms.map(({ name, talks }) => ({ name: name || t("talkedit.import.noRoom"), talks }));
    if (rooms.length > 1) rooms.push({ name: t("talkedit.import.allRooms"), talks: rooms.flatMap((r) => r.talks) });
    room.replaceChildren(...rooms.map(({ name, talks }) => el("option", {}, `${name} (${talks.length})`)));
    const matches = rooms.map(({ name }) => (stream.name.toLowerCase().includes(name.toLowerCase()) ? name.length : 0));
    room.selectedIndex = result.hidden ? matches.indexOf(Math.max(...matches)) : previousRoom;
    monthFirstRow.hidden = !imported.notes.includes("date_order");
    dateRow.hidden = !imported.notes.includes("assumed_date");
    const keys = imported.notes.map((note) => `talkedit.note.${note}`).filter(known);
    notes.replaceChildren(...keys.map((key) => text("p", key, { class: "notice" })));
    showPreview();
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
      const dates = { date: date.value || today(), monthFirst: monthFirst.checked };
      const imported = await readProgramFile(stream.uuid, picked, dates);
      if (change !== latestChange) return;
      show(imported);
      submit.disabled = false;
    } catch (error) {
      if (change !== latestChange) return;
      showFailure(failure, error);
      // Only the server's own text names the line and the talk.
      if (error instanceof Failure && error.code === "invalid_program" && language() !== "en")
        failure.append(el("p", { class: "hint", lang: "en" }, error.detail));
    }
  }

  file.addEventListener("change", () => {
    result.hidden = true;
    date.value = date.defaultValue;
    void read(0);
  });
  monthFirst.addEventListener("change", () => read(0));
  date.addEventListener("change", () => read(typingDelay));
  room.addEventListener("change", showPreview);
  onSubmit(form, {
    send: async () => {
      if (result.hidden) return;
      if (chosen().length > maxTalks) throw new Mistake(room, "talkedit.tooMany", { n: String(maxTalks) });
      await save(chosen());
      form.closest("dialog")?.close();
    },
  });
  openDialog("import-dialog", { key: "talkedit.import" }, form);
  file.focus();
}
