// The dialog that adds, changes or removes a talk.
import { maxTalks, type Talk } from "../api/talks.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { Draft } from "../edit/conflict.ts";
import { Mistake, onSubmit } from "../form.ts";
import { row, text } from "../studio/panel.ts";
import { isRefused } from "./view.ts";

const minute = 60_000; // ms

function toLocalInput(date: Date): string {
  return new Date(date.getTime() - date.getTimezoneOffset() * minute).toISOString().slice(0, 16);
}

/** A talk as the dialog shows it. Moving it and changing its length are then different changes. */
type Entry = Omit<Talk, "end"> & { minutes: number };

function toEntry({ end, ...talk }: Talk): Entry {
  return { ...talk, minutes: (Date.parse(end) - Date.parse(talk.start)) / minute };
}

function toTalk({ minutes, ...entry }: Entry): Talk {
  return { ...entry, end: new Date(Date.parse(entry.start) + Math.round(minutes * minute)).toISOString() };
}

type Save = (change: (latest: Talk[]) => Talk[]) => Promise<void>;

/** Without a talk, the dialog adds one after the last. */
export function editTalk(talks: Talk[], talk: Talk | undefined, save: Save): void {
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
  const [opened] = talks.filter(({ id }) => id === talk?.id).map(toEntry);
  const shown = { start: start.value, minutes: minutes.value };
  const draft = new Draft(opened ? [opened] : []);
  // The fields round to minutes, so an untouched one keeps the saved value.
  const read = (): Entry => ({
    ...opened,
    id: talk?.id ?? "",
    title: title.value,
    speakers: speakers.value,
    abstract: abstract.value,
    start: opened && start.value === shown.start ? opened.start : new Date(start.value).toISOString(),
    minutes: opened && minutes.value === shown.minutes ? opened.minutes : minutes.valueAsNumber,
    doNotRecord: doNotRecord.checked,
  });
  onSubmit(form, {
    send: async (pressed) => {
      const mine = pressed === remove ? [] : [read()];
      await save((latest) => {
        if (!talk && latest.length >= maxTalks) throw new Mistake(title, "talkedit.tooMany", { n: String(maxTalks) });
        const theirs = latest.find(({ id }) => id === talk?.id);
        const merged = draft.resolve(form, mine, theirs ? [toEntry(theirs)] : []).map(toTalk);
        return theirs ? latest.flatMap((other) => (other === theirs ? merged : other)) : [...latest, ...merged];
      });
      form.closest("dialog")?.close();
    },
  });
  openDialog("talk-dialog", { key: talk ? "talkedit.edit" : "talkedit.add" }, form);
  title.focus();
}
