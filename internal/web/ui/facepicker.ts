// Chooses a picture by which somebody is known: it is shown as it will look before it is sent.
import { ignoreFailure } from "./api/call.ts";
import { dropFace, putFace, type Kind } from "./api/faces.ts";
import { el, find } from "./dom.ts";
import { banner } from "./face.ts";
import { explain } from "./failure.ts";
import { Mistake, onSubmit } from "./form.ts";
import { say, type Key } from "./i18n.ts";
import { filled, jpegOf } from "./picture.ts";
import { filePicker } from "./parts/file-picker.ts";
import "./words/face.ts";

export interface Picked {
  /** Of the elements in it. */
  id: string;
  label?: Key;
  kind: Kind;
  /** One of api/faces.ts. */
  whose: string;
  /** The path of the picture that is there, "" for none. */
  path: string;
  /** What stands in the place of an avatar. */
  none?: () => HTMLElement;
  /** It has changed. Gives the new path. */
  changed: () => Promise<string | undefined>;
}

/** As the node keeps them. */
const sizes: Record<Kind, [number, number]> = { avatar: [600, 600], banner: [1920, 317] };

export function facePicker({ id, label, kind, whose, path, none, changed }: Picked): HTMLFormElement {
  const file = el("input", { id, name: "picture", type: "file", accept: "image/*", required: true, "aria-describedby": `${id}-hint` });
  const name = el("label", { for: id });
  say(name, label ?? `face.${kind}`);
  const hint = el("p", { class: "hint", id: `${id}-hint` });
  say(hint, `face.${kind}.hint`);
  const place = el("div", { class: `face-place ${kind}` });
  const send = el("button", { type: "submit", class: "button strong" });
  say(send, "form.save");
  const remove = el("button", { type: "button", class: "button danger" });
  say(remove, `face.${kind}.remove`);
  const form = el("form", { class: "form face-form" }, el("div", { class: "form-row" }, name, place, filePicker(file), hint), el("div", { class: "form-actions" }, send, remove));

  const show = (now: string) => {
    const picture = now === "" ? none?.() : kind === "banner" ? banner(now) : el("img", { src: now, alt: "", class: "face large" });
    place.replaceChildren(...(picture ? [picture] : []));
    place.hidden = !picture;
    remove.hidden = now === "";
  };
  let there = path;
  const refresh = async () => {
    there = (await changed()) ?? "";
    file.value = "";
    show(there);
  };
  show(path);

  let chosen: HTMLCanvasElement | undefined;
  const tell = (words: Key, how: string, args?: Record<string, string>) => {
    const outcome = find(".outcome", form);
    say(outcome, words, args);
    outcome.className = `outcome ${how}`;
  };
  file.addEventListener("change", async () => {
    const picture = file.files?.[0];
    chosen = undefined;
    if (!picture) return show(there);
    const drawn = await filled(picture, ...sizes[kind]).catch(ignoreFailure);
    if (file.files?.[0] !== picture) return; // another one was chosen meanwhile
    if (!drawn) {
      show(there);
      tell("face.wrong", "bad");
      return;
    }
    drawn.className = kind === "banner" ? "banner" : "face large";
    drawn.setAttribute("aria-hidden", "true");
    place.replaceChildren(drawn);
    place.hidden = false;
    chosen = drawn;
    tell("face.preview", "");
  });
  onSubmit(form, {
    send: async () => {
      if (!chosen) throw new Mistake(file, "face.wrong");
      await putFace(whose, kind, await jpegOf(chosen));
      chosen = undefined;
      await refresh();
    },
    done: "face.done",
  });
  remove.addEventListener("click", async () => {
    try {
      await dropFace(whose, kind);
      chosen = undefined;
      file.focus(); // the button goes
      await refresh();
      tell("face.removed", "good");
    } catch (e) {
      const { key, args } = explain(e);
      tell(key, "bad", args);
    }
  });
  return form;
}
