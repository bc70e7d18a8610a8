// The dialog that adds, changes or removes a talk.
import { maxTalks, type Talk } from "../api/talks.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { Mistake, onSubmit } from "../form.ts";
import { row, text } from "../studio/panel.ts";
import { isRefused } from "./view.ts";

const minute = 60_000; // ms

function toLocalInput(date: Date): string {
  return new Date(date.getTime() - date.getTimezoneOffset() * minute).toISOString().slice(0, 16);
}

/** Without a talk, the dialog adds one after the last. */
export function editTalk(talks: Talk[], talk: Talk | undefined, save: (talks: Talk[]) => Promise<void>): void {
  const model = talk ?? talks.at(-1);
  const title = el("input", { name: "title", required: true, maxlength: "200", value: talk?.title });
  const speakers = el("input", { name: "speakers", maxlength: "200", value: talk?.speakers });
  const abstract = el("textarea", { name: "abstract", rows: "3", maxlength: "2000" }, talk?.abstract);
  const start = el("input", { name: "start", type: "datetime-local", required: true });
  start.value = toLocalInput(new Date(talk?.start ?? model?.end ?? Date.now()));
  const minutes = el("input", { name: "minutes", type: "number", required: true, min: "0", max: "14400" });
  minutes.valueAsNumber = model ? Math.round((Date.parse(model.end) - Date.parse(model.start)) / minute) : 30;
  const doNotRecord = el("input", { name: "doNotRecord", type: "checkbox", checked: talk?.doNotRecord });
  // The server stores a break with the same flag, and tells it from a refusal by its title.
  const isBreak = talk?.doNotRecord && !isRefused(talk);
  const submit = text("button", "form.save", { type: "submit", class: "button strong" });
  const remove = talk && text("button", "talkedit.remove", { type: "submit", class: "button danger" });
  const form = el(
    "form",
    { id: "talk-form", class: "form" },
    row("talkedit.name", title),
    row("talkedit.speakers", speakers),
    row("talkedit.abstract", abstract),
    row("talkedit.start", start),
    row("talkedit.minutes", minutes),
    isBreak
      ? row("talkedit.break", doNotRecord, "talkedit.break.hint")
      : row("talkedit.doNotRecord", doNotRecord, "talkedit.doNotRecord.hint"),
    el("div", { class: "form-actions" }, submit, remove),
  );
  onSubmit(form, {
    send: async (pressed) => {
      if (!talk && talks.length >= maxTalks) throw new Mistake(title, "talkedit.tooMany", { n: String(maxTalks) });
      const from = new Date(start.value);
      const edited = {
        id: talk?.id ?? "",
        title: title.value,
        speakers: speakers.value,
        ...(abstract.value && { abstract: abstract.value }),
        start: from.toISOString(),
        end: new Date(from.getTime() + minutes.valueAsNumber * minute).toISOString(),
        doNotRecord: doNotRecord.checked,
      };
      const replacement = pressed === remove ? [] : [edited];
      await save(talk ? talks.flatMap((t) => (t.id === talk.id ? replacement : [t])) : [...talks, edited]);
      form.closest("dialog")?.close();
    },
  });
  openDialog("talk-dialog", { key: talk ? "talkedit.edit" : "talkedit.add" }, form);
  title.focus();
}
