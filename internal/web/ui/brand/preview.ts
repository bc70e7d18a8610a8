import { fallBackTo } from "../api/call.ts";
import { el, find } from "../dom.ts";
import { say } from "../i18n.ts";
import { panelState } from "../parts/panel.ts";

async function fetchPage(url: string): Promise<Document | undefined> {
  const html = await fetch(url, { cache: "no-store" })
    .then((answer) => (answer.ok ? answer.text() : ""))
    .catch(fallBackTo(""));
  return html ? new DOMParser().parseFromString(html, "text/html") : undefined;
}

/** Updates the Branding page's header, icon, color and preview from the pages as they are served now. */
export async function refreshBrand(): Promise<void> {
  const served = await fetchPage(location.href);
  if (!served) return; // the next page will show it
  find(".brand").replaceWith(find(".brand", served));
  const parts = 'link[rel="icon"], link[href^="/brand/"], meta[property="og:site_name"]';
  for (const old of document.querySelectorAll(parts)) old.remove();
  document.head.append(...served.querySelectorAll(parts));
  document.title = served.title;

  const logo = document.querySelector(".brand .logo");
  const tagline = served.querySelector<HTMLMetaElement>('meta[name="description"]')?.content;
  const texts = el("div", {}, el("strong", {}, find(".brand").textContent), el("p", {}, tagline));
  find("#brand-preview").replaceChildren(el("div", { class: "hero own" }, logo?.cloneNode(), texts));
  find("#logo-remove").hidden = !logo;
  say(panelState("#logo"), logo ? "brand.set" : "brand.unset");
}
