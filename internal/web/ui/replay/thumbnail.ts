// The panel that uploads the thumbnail of a video or a station.
import { isPoster } from "../api/lives.ts";
import { putPoster } from "../api/videos.ts";
import { picture } from "../card.ts";
import { button, worded } from "../controls.ts";
import { el, refill } from "../dom.ts";
import { Mistake, onSubmit } from "../form.ts";
import { type Key, label, say } from "../i18n.ts";
import { filePicker } from "../parts/file-picker.ts";
import { panel } from "../parts/panel.ts";
import { poster } from "../picture.ts";
import type { EditorPart } from "./part.ts";
import "../words/my.ts";

/** Creates the panel without a Save button. */
export function thumbnailEditor(uuid: string, title: Key, hint: Key) {
  const current = el("div", { id: "poster", class: "poster-box" });
  const input = el("input", { id: "poster-file", type: "file", accept: "image/*", "aria-describedby": "poster-hint" });
  label(input, "video.poster.file");
  const form = el(
    "form",
    { id: "poster-form", class: "form" },
    current,
    el("div", { class: "form-row" }, filePicker(input), worded("p", hint, { id: "poster-hint", class: "hint" })),
  );
  const { element, state } = panel("thumbnail", title, form);
  const part: EditorPart = {
    hasChanges: () => input.value !== "",
    prepare: async () => {
      const file = input.files?.[0];
      if (!file) throw new Mistake(input, "form.missing");
      const jpeg = await poster(file).catch(() => {
        input.value = ""; // a file picker cannot be emptied, and the file would block every Save
        throw new Mistake(input, "video.poster.wrong");
      });
      return async () => {
        await putPoster(uuid, jpeg);
        input.value = "";
      };
    },
  };

  function show(path = ""): void {
    say(state, isPoster(path) ? "video.poster.set" : "video.poster.automatic");
    current.hidden = !isPoster(path);
    refill(current, path, () => [picture({ uuid, poster: path })]);
  }
  return { element, form, part, show };
}

/** Creates the panel with a Save button of its own. */
export function thumbnailPanel(uuid: string, title: Key, hint: Key, saved: () => Promise<unknown>) {
  const { element, form, part, show } = thumbnailEditor(uuid, title, hint);
  form.append(el("div", { class: "form-actions" }, button("form.save", "poster-save", "submit")));
  onSubmit(form, {
    send: async () => {
      const store = await part.prepare();
      await store();
      await saved();
    },
    done: "form.saved",
  });
  return { element, show };
}
