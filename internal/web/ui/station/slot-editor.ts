// The dialog for one entry of the weekly schedule.
import { Failure } from "../api/call.ts";
import type { Playlist } from "../api/playlists.ts";
import type { SettingOf } from "../api/types.ts";
import { checkboxes, ruleEditor } from "../calendar/editor.ts";
import { confirmed } from "../confirm.ts";
import { openDialog } from "../dialog.ts";
import { el } from "../dom.ts";
import { Mistake, onSubmit } from "../form.ts";
import { known, number } from "../i18n.ts";
import { row, text } from "../studio/panel.ts";
import { actionButton, failureNotice } from "./parts.ts";

export type Schedule = SettingOf<"getScheduleSetting">;
export type Slot = Schedule["slots"][number];

/** Lists the playlists. The chosen one stays, even if it is another user's or was deleted. */
export function offerPlaylists(select: HTMLSelectElement, playlists: Playlist[], chosen: string): void {
  const listed = chosen === "" || playlists.some((p) => p.uuid === chosen);
  select.replaceChildren(
    text("option", "station.none", { value: "" }),
    ...(listed ? [] : [text("option", "panel.fallback.current", { value: chosen })]),
    ...playlists.map((p) => el("option", { value: p.uuid }, `${p.displayName} (${number(p.videosLength)})`)),
  );
  select.value = chosen;
}

/** Converts the server's rejection of a field to a Mistake, if the form has that field. */
export function mistakeIn(form: HTMLFormElement, error: unknown): unknown {
  const name = error instanceof Failure ? error.fields[0]?.replace(/^slots\[\d+\]\.|\[\d+\]$/g, "") : undefined;
  const field = [...form.querySelectorAll<HTMLInputElement>("[name]")].find((control) => control.name === name);
  const key = `panel.schedule.invalid.${name}`;
  return field && known(key) ? new Mistake(field, key) : error;
}

interface Editing {
  slot: Slot;
  isNew: boolean;
  /** Set if this entry keeps another change from being saved. */
  blocking: boolean;
  includePrivate: boolean;
  playlists: Playlist[];
  presenters: string[];
  /** Stores the entry, or removes it if it is undefined, and closes the dialog. */
  save: (form: HTMLFormElement, slot: Slot | undefined, includePrivate: boolean) => Promise<void>;
}

export function editSlot({ slot, isNew, blocking, includePrivate, playlists, presenters, save }: Editing): void {
  const name = el("input", { name: "name", value: slot.name, required: true, maxlength: "100", autocomplete: "off" });
  const show = el("input", { name: "show", type: "checkbox", checked: slot.show });
  const times = ruleEditor(slot);
  const hosts = checkboxes("presenters", "nav.presenters", presenters, slot.presenters ?? [], String);
  hosts.element.append(
    text("p", presenters.length > 0 ? "station.slot.presenters" : "presenters.none", { class: "hint" }),
  );
  const playlist = el("select", { name: "playlist" });
  offerPlaylists(playlist, playlists, slot.playlist);
  const shuffle = el("input", { name: "shuffle", type: "checkbox", checked: slot.shuffle });
  const consent = el("input", { name: "includePrivate", type: "checkbox", checked: includePrivate });
  const url = el("input", { name: "url", type: "url", value: slot.url, autocomplete: "off", spellcheck: "false" });
  const shuffleRow = row("panel.fallback.shuffle", shuffle);
  const published = text("p", "station.slot.published", { class: "notice" });
  const failure = failureNotice();
  const remove = actionButton("panel.schedule.remove", "danger", failure, async () => {
    const args = { name: slot.name };
    if (
      await confirmed({
        title: "panel.schedule.remove",
        text: "station.slot.remove",
        yes: "panel.schedule.remove",
        args,
      })
    )
      await save(form, undefined, consent.checked);
  });
  const form: HTMLFormElement = el(
    "form",
    { class: "form" },
    blocking && text("p", "station.slot.blocking", { class: "notice", role: "alert" }),
    el(
      "div",
      { class: "form" },
      row("panel.schedule.name", name),
      ...times.fields,
      row("panel.schedule.show", show, "station.slot.show"),
    ),
    el(
      "div",
      { class: "form" },
      hosts.element,
      el("div", {}, row("panel.schedule.playlist", playlist), shuffleRow, published),
      row("station.private", consent, "station.private.hint"),
      row("station.slot.url", url, "station.slot.url.hint"),
    ),
    failure,
    el(
      "div",
      { class: "form-actions" },
      text("button", "form.save", { type: "submit", class: "button strong" }),
      !isNew && remove,
    ),
  );

  function showRelevantFields(): void {
    hosts.element.hidden = !show.checked;
    shuffleRow.hidden = playlist.value === "";
    published.hidden = !show.checked || playlist.value === "";
  }

  showRelevantFields();
  form.addEventListener("change", showRelevantFields);
  onSubmit(form, {
    send: async () => {
      const edited: Slot = {
        name: name.value,
        ...times.read(),
        show: show.checked,
        presenters: show.checked ? hosts.read() : [],
        playlist: playlist.value,
        shuffle: shuffle.checked && playlist.value !== "",
        url: url.value.trim(),
      };
      await save(form, edited, consent.checked).catch((error: unknown) => {
        throw mistakeIn(form, error);
      });
    },
  });
  openDialog("slot-editor", { key: isNew ? "panel.schedule.new" : "station.slot.edit" }, form);
  name.focus();
}
