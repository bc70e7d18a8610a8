// The setup page's list of purposes.
import type { Me } from "../api/session.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { choiceCard } from "../parts/choice-cards.ts";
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
    const card = choiceCard("purpose", {
      value: purpose.id,
      title: purpose.title,
      hint: purpose.text,
      checked: purpose === chosen,
    });
    card.addEventListener("change", () => {
      chosen = purpose;
      void show();
    });
    if (purpose.common) find("#purposes-other").before(card);
    else find("#purposes-other").append(card);
  }
  find("#purposes").hidden = false;
  return () => chosen;
}
