// The captions of a video, to be added and taken away.
import { deleteCaption, getCaptions, getLanguages, putCaption, type Caption } from "./api/uploads.ts";
import { el, find } from "./dom.ts";
import { showFailure } from "./failure.ts";
import { field, Mistake, onSubmit } from "./form.ts";
import { label, language, say } from "./i18n.ts";
import { namedLanguages } from "./languages/menu.ts";
import "./words/upload.ts";

/** A language's name in the language of the page. */
export function languageName(code: string, otherwise = code): string {
  try {
    return new Intl.DisplayNames([language()], { type: "language" }).of(code) ?? otherwise;
  } catch {
    return otherwise;
  }
}

export function startCaptions(uuid: string, spoken: string): void {
  const form = find<HTMLFormElement>("#captions-form");
  const choice = field<HTMLSelectElement>(form, "language");
  const input = field(form, "file");
  let codes: string[] = [];
  let all: Caption[] = [];

  const show = () => {
    const named = namedLanguages(codes, language());
    const chosen = choice.value || spoken || language();
    choice.replaceChildren(...named.map(({ code, name }) => el("option", { value: code }, name)));
    choice.value = chosen;
    find("#captions-none").hidden = all.length > 0;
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
  onSubmit(form, {
    send: async () => {
      const file = input.files?.[0];
      if (!file) throw new Mistake(input, "form.missing");
      await putCaption(uuid, choice.value, file);
      input.value = "";
      await look();
    },
    done: "captions.done",
    explain: (e) => (e.detail && !e.code && e.status === 400 ? { key: "upload.refused", args: { detail: e.detail } } : undefined),
  });
  document.addEventListener("shoal:language", show);
  void look();
}
