// Admin > Branding: the site's name, description and appearance.
import { getSettings, putSettings } from "../api/admin.ts";
import { ofInstance } from "../api/faces.ts";
import { getNode } from "../api/lives.ts";
import { startColor, startFrontPage } from "../brand/appearance.ts";
import { startLogo } from "../brand/logo.ts";
import { endBrandingOffer } from "../brand/offer.ts";
import { refreshBrand } from "../brand/preview.ts";
import { find } from "../dom.ts";
import { facePicker } from "../facepicker.ts";
import { field, onSubmit, showFilled } from "../form.ts";
import { say } from "../i18n.ts";
import { panelState } from "../parts/panel.ts";
import "../words/admin.ts";
import "../words/brand.ts";
import { isAdmin, startMyPage } from "./common.ts";

type Texts = Record<"name" | "short" | "description" | "terms", string>;

await startMyPage(isAdmin);

function startTexts(selector: string, names: (keyof Texts)[], showState: (texts: Texts) => void): void {
  const form = find<HTMLFormElement>(selector);
  onSubmit(form, {
    send: async () => {
      const settings = await getSettings(); // another page may have changed the rest
      for (const name of names) settings[name] = field(form, name).value.trim();
      await putSettings(settings);
      showState(settings);
      await refreshBrand();
    },
    done: "form.saved",
  });
  void showFilled(form, async () => {
    // The stored tagline may be Shoal's slogan, which guests do not see.
    const [settings, { short = "" }] = await Promise.all([getSettings(), getNode()]);
    const texts = { ...settings, short };
    for (const name of names) field(form, name).value = texts[name];
    showState(texts);
  });
}

function startPicture(kind: "avatar" | "banner"): void {
  const place = find(`#${kind} .setting-body > div`);
  async function load(): Promise<string> {
    const path = (await getNode())[kind] ?? "";
    say(panelState(`#${kind}`), path ? "brand.set" : "brand.unset");
    return path;
  }
  void showFilled(place, async () => {
    const path = await load();
    place.replaceChildren(facePicker({ id: `instance-${kind}`, label: "brand.logo.file", kind, whose: ofInstance, path, changed: load }));
  });
}

startTexts("#instance-form", ["name", "short"], ({ name, short }) => {
  panelState("#identity").textContent = [name, short].filter(Boolean).join(" · ");
});
startTexts("#about-form", ["description", "terms"], ({ description, terms }) => {
  say(panelState("#about"), description || terms ? "brand.set" : "brand.unset");
});
startColor();
startLogo();
startFrontPage();
startPicture("avatar");
startPicture("banner");
endBrandingOffer();
void refreshBrand();
