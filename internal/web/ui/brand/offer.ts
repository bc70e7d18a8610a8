// Offers a color and a logo in the browser that set up the site, until the owner answers.
import { worded } from "../controls.ts";
import { el } from "../dom.ts";
import { forget, remember, remembered } from "../i18n.ts";
import "../words/brand.ts";

const storageKey = "shoal.offerBranding";

export function scheduleBrandingOffer(): void {
  remember(storageKey, "1");
}

export function endBrandingOffer(): void {
  forget(storageKey);
}

export function offerBranding(place: HTMLElement): void {
  if (!remembered(storageKey)) return;
  const accept = worded("a", "brand.offer.accept", { class: "button slim", href: "/admin/instance#color" });
  const decline = worded("button", "brand.offer.decline", { type: "button", class: "button slim" });
  const offer = el("div", { id: "branding-offer", class: "notice good" }, worded("p", "brand.offer"), accept, decline);
  decline.addEventListener("click", () => {
    endBrandingOffer();
    offer.remove();
  });
  place.prepend(offer);
}
