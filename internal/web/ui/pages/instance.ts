// Admin > Branding: the site's name, description and appearance.
import { getSettings, type Settings, settingsUrl } from "../api/admin.ts";
import { ofInstance } from "../api/faces.ts";
import { getNode } from "../api/lives.ts";
import { startColor, startFrontPage } from "../brand/appearance.ts";
import { startLogo } from "../brand/logo.ts";
import { endBrandingOffer } from "../brand/offer.ts";
import { refreshBrand } from "../brand/preview.ts";
import { find } from "../dom.ts";
import { namedControls } from "../edit/named-controls.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { facePicker } from "../facepicker.ts";
import { onSubmit, showFilled } from "../form.ts";
import { say } from "../i18n.ts";
import { panelState } from "../parts/panel.ts";
import "../words/admin.ts";
import "../words/brand.ts";
import { isAdmin, startMyPage } from "./common.ts";

type Texts = Record<"name" | "short" | "description" | "terms", string>;

await startMyPage(isAdmin);

function startTexts(selector: string, names: (keyof Texts)[], showState: (texts: Texts) => void): void {
  const form = find<HTMLFormElement>(selector);
  // The stored tagline may be Shoal's slogan, which guests do not see.
  let hiddenTagline: string | undefined;
  const textsOf = (settings: Settings): Texts => ({ ...settings, short: settings.short === hiddenTagline ? "" : settings.short });
  const shared = new SharedForm<Settings, Record<string, string>>(form, {
    url: settingsUrl,
    ...namedControls<Record<string, string>>(form, names),
    pick: (settings) => Object.fromEntries(names.map((name) => [name, textsOf(settings)[name].trim()])),
    show: (settings) => showState(textsOf(settings)),
    body: (_, settings, changed) => ({ ...settings, ...changed }),
  });
  onSubmit(form, { send: () => shared.save().then(refreshBrand), done: "form.saved" });
  void shared.start(async () => {
    const [settings, node] = await Promise.all([getSettings(), getNode()]);
    if (!node.short) hiddenTagline = settings.short;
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
