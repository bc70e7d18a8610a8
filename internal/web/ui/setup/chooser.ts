// The setup page's list of purposes.
import type { Me } from "../api/session.ts";
import { worded } from "../controls.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { type Purpose, purposes } from "./purposes.ts";

/** Shows the choices, and the chosen one's form or else `instanceForm`. Returns a function that gets the choice. */
export function startChooser(me: Me, instanceForm: HTMLElement): () => Purpose | undefined {
  const forms = new Map<Purpose, HTMLElement>();
  let chosen = purposes[0];

  async function show(): Promise<void> {
    const purpose = chosen;
    showFailure(find("#failure"), undefined);
    instanceForm.hidden = purpose?.form !== undefined;
    for (const [owner, place] of forms) place.hidden = owner !== purpose;
    if (!purpose?.form || forms.has(purpose)) return;
    const place = el("div", { id: `setup-${purpose.id}`, class: "form" });
    forms.set(purpose, place);
    instanceForm.after(place);
    try {
      place.append(await (await purpose.form()).default(me));
    } catch (e) {
      forms.delete(purpose);
      place.remove();
      showFailure(find("#failure"), e, () => void show());
    }
  }

  for (const purpose of purposes) {
    const id = `purpose-${purpose.id}`;
    const input = el("input", {
      type: "radio",
      name: "purpose",
      id,
      checked: purpose === chosen,
      "aria-labelledby": `${id}-title`,
      "aria-describedby": `${id}-text`,
    });
    input.addEventListener("change", () => {
      chosen = purpose;
      void show();
    });
    const title = worded("strong", purpose.title, { id: `${id}-title` });
    const text = worded("span", purpose.text, { id: `${id}-text`, class: "hint" });
    const card = el("label", { class: "option-card" }, input, title, text);
    if (purpose.common) find("#purposes-other").before(card);
    else find("#purposes-other").append(card);
  }
  find("#purposes").hidden = false;
  return () => chosen;
}
