// The settings that apply to the whole schedule.
import type { Playlist } from "../api/playlists.ts";
import { zoneField } from "../calendar/editor.ts";
import { confirmed } from "../confirm.ts";
import { el } from "../dom.ts";
import { SharedFields } from "../edit/shared-fields.ts";
import { Mistake, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { panel } from "../parts/panel.ts";
import { row, text } from "../studio/panel.ts";
import { actionButton, failureNotice } from "./parts.ts";
import { mistakeIn, offerPlaylists, type Schedule } from "./slot-editor.ts";

type Settings = Pick<Schedule, "timeZone" | "includePrivate" | "jingles">;

function settingsOf({ timeZone, includePrivate, jingles }: Schedule): Settings {
  return { timeZone, includePrivate, jingles: { playlist: "", every: 0, onTheHour: false, ...jingles } };
}

/** @param save resolves to false if the change waits for the correction of an entry */
export function scheduleSettings(
  playlists: Playlist[],
  save: (resolve: (latest: Schedule) => Settings) => Promise<boolean>,
  prepareClear: (form: HTMLFormElement) => () => Promise<void>,
) {
  const { element: zoneRow, input: zone } = zoneField();
  const jingles = el("select", { name: "jingles.playlist" });
  const every = el("input", { name: "jingles.every", type: "number", min: "0", max: "100" });
  const hourly = el("input", { name: "jingles.onTheHour", type: "checkbox" });
  const consent = el("input", { name: "includePrivate", type: "checkbox" });
  const timing = el(
    "div",
    {},
    row("station.jingles.every", every, "station.jingles.every.hint"),
    row("station.jingles.hourly", hourly),
  );
  const failure = failureNotice();
  const remove = actionButton("panel.schedule.clear", "danger", failure, async () => {
    const clear = prepareClear(form);
    if (await confirmed({ title: "panel.schedule.clear", text: "station.clear.text", yes: "panel.schedule.clear" }))
      await clear();
  });
  const form: HTMLFormElement = el(
    "form",
    { class: "form" },
    el("div", { class: "form" }, row("station.jingles", jingles), timing),
    el("div", { class: "form" }, zoneRow, row("station.private", consent, "station.private.hint")),
    failure,
    el(
      "div",
      { class: "form-actions" },
      text("button", "form.save", { type: "submit", class: "button strong" }),
      remove,
    ),
  );
  const showTiming = () => {
    timing.hidden = jingles.value === "";
  };
  jingles.addEventListener("change", showTiming);
  const fields = new SharedFields<Settings>(form, {
    fill: (saved) => {
      zone.value = saved.timeZone;
      consent.checked = saved.includePrivate;
      offerPlaylists(jingles, playlists, saved.jingles?.playlist ?? "");
      every.value = String(saved.jingles?.playlist ? (saved.jingles.every ?? 0) : 4);
      hourly.checked = saved.jingles?.onTheHour ?? false;
      showTiming();
    },
    read: () => {
      const on = jingles.value !== "";
      if (on && !Number(every.value) && !hourly.checked) throw new Mistake(every, "form.least", { n: "1" });
      return {
        timeZone: zone.value.trim(),
        includePrivate: consent.checked,
        jingles: { playlist: jingles.value, every: on ? Number(every.value) : 0, onTheHour: on && hourly.checked },
      };
    },
  });
  onSubmit(form, {
    send: async (_, keepUnsaved) => {
      const mine = fields.read();
      const saved = await save((latest) => fields.resolve(mine, settingsOf(latest))).catch((error: unknown) => {
        throw mistakeIn(form, error);
      });
      if (!saved) return keepUnsaved();
      fields.saved(mine);
      return "form.saved";
    },
  });

  const frame = panel("schedule-settings", "station.options", form);
  return {
    element: el("div", { class: "settings" }, frame.element),
    show(saved: Schedule): void {
      say(frame.state, saved.jingles?.playlist ? "station.jingles.on" : "station.jingles.off", {
        zone: saved.timeZone,
      });
      fields.follow(settingsOf(saved));
    },
  };
}
