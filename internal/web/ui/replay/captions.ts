// The panel that adds and deletes a video's captions.
import { Failure } from "../api/call.ts";
import { type Caption, deleteCaption, getCaptions, getLanguages, putCaption } from "../api/uploads.ts";
import { languageName } from "../captions.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { field, Mistake } from "../form.ts";
import { hush, label, language, say } from "../i18n.ts";
import { namedLanguages } from "../languages/menu.ts";
import { filePicker } from "../parts/file-picker.ts";
import { panelState } from "../parts/panel.ts";
import type { EditorPart } from "./part.ts";
import "../words/upload.ts";

export function startCaptions(uuid: string, spoken: string): EditorPart {
  const form = find<HTMLFormElement>("#captions-form");
  const choice = field<HTMLSelectElement>(form, "language");
  const input = field(form, "file");
  const state = panelState("#captions-panel");
  filePicker(input);
  find("#captions-panel").hidden = false;
  let codes: string[] = [];
  let all: Caption[] = [];

  const show = () => {
    const named = namedLanguages(codes, language());
    const chosen = choice.value || spoken || language();
    choice.replaceChildren(...named.map(({ code, name }) => el("option", { value: code }, name)));
    choice.value = chosen;
    hush(state);
    state.textContent = all.map((caption) => languageName(caption.language.id, caption.language.label)).join(", ");
    if (all.length === 0) say(state, "captions.none");
    find("#captions").replaceChildren(...all.map(entry));
  };
  const entry = (caption: Caption) => {
    const name = languageName(caption.language.id, caption.language.label);
    const link = el("a", { href: caption.captionPath, target: "_blank", rel: "noopener" }, name);
    label(link, "captions.see", { language: name });
    const button = el("button", { type: "button", class: "button slim" });
    say(button, "captions.delete");
    label(button, "captions.delete.label", { language: name });
    button.addEventListener("click", async () => {
      await deleteCaption(uuid, caption.language.id).catch((e: unknown) => showFailure(find("#failure"), e));
      await look();
      input.focus();
    });
    return el("li", {}, link, button);
  };
  const look = async () => {
    try {
      if (codes.length === 0) codes = await getLanguages();
      all = await getCaptions(uuid);
      show();
    } catch (e) {
      showFailure(find("#failure"), e, () => void look());
    }
  };
  const store = async (code: string, file: File) => {
    try {
      await putCaption(uuid, code, file);
    } catch (e) {
      if (!(e instanceof Failure && e.detail && !e.code && e.status === 400)) throw e;
      input.value = ""; // a file picker cannot be emptied, and the file would block every Save
      throw new Mistake(input, "upload.refused", { detail: e.detail });
    }
    input.value = "";
    await look();
  };
  document.addEventListener("shoal:language", show);
  void look();
  return {
    hasChanges: () => input.value !== "",
    prepare: async () => {
      const [code, file] = [choice.value, input.files?.[0]];
      if (!file) throw new Mistake(input, "form.missing");
      return () => store(code, file);
    },
  };
}
