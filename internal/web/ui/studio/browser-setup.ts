// The one step that prepares a server and this page for going live from the browser, which needs WebRTC and HTTPS.
import { ignoreFailure } from "../api/call.ts";
import { getNode } from "../api/lives.ts";
import { button, outcome, words } from "../buttons.ts";
import { el } from "../dom.ts";
import { say } from "../i18n.ts";
import { allowBrowserSources } from "../network/browser-sources.ts";
import { findTrustedOrigin, withProbeTimeout } from "../network/trusted.ts";
import "../words/network.ts";
import { keepSound, type Sound, SoundChoice } from "./browser-sound.ts";

export interface Situation {
  admin: boolean;
  /** The server accepts WHIP. */
  webrtc: boolean;
  rehearsing: boolean;
}

const secureOrigin = async () => (await getNode()).secureOrigin;

/** Opens this page again, at an origin that may use the camera. */
function reopen(origin: string): void {
  const url = new URL(location.pathname + location.search, origin);
  url.searchParams.set("source", "browser");
  location.assign(url);
}

/** Returns the step, or undefined if nothing is missing. */
export function browserSetup({ admin, webrtc, rehearsing }: Situation): HTMLElement | undefined {
  if (webrtc && isSecureContext) return undefined;
  const root = el("div", { id: "browser-setup", class: "form" });
  const result = outcome();
  // The name is tested once, because its certificate takes a moment to load after a restart.
  const trusted = isSecureContext ? Promise.resolve(location.origin) : findTrustedOrigin();
  const cameraOrigin = async () => (await withProbeTimeout(trusted)) ?? (await secureOrigin());

  async function prepare(sound: Sound, needsChange: boolean): Promise<void> {
    if (needsChange && !(await allowBrowserSources(!isSecureContext, result))) return;
    const origin = await cameraOrigin();
    if (!origin) return say(result, "network.browser.noAddress");
    keepSound(sound);
    reopen(origin);
  }

  async function draw(): Promise<void> {
    const origin = await cameraOrigin().catch(ignoreFailure);
    const needsChange = !webrtc || !origin;
    if (needsChange && !admin) {
      root.append(words("p", "network.browser.ask"));
      return;
    }
    const choice = new SoundChoice();
    const action = rehearsing ? "browser.start.rehearsal" : "browser.prepare";
    const start = button(action, "strong", result, () => prepare(choice.value, needsChange));
    start.id = "browser-prepare";
    const local = !isSecureContext && (!origin || new URL(origin).hostname === location.hostname);
    root.append(choice.element);
    if (!isSecureContext) root.append(words("p", "network.browser.secure", {}, "hint"));
    const login = words("p", "network.browser.login", {}, "hint");
    if (local) {
      const warning = words("p", "network.browser.warning", {}, "notice");
      root.append(warning);
      // A busy server may answer the probe after its timeout.
      void trusted.then((late) => late && warning.replaceWith(login));
    } else if (!isSecureContext) root.append(login);
    root.append(el("div", { class: "form-actions" }, start, result));
  }

  void draw();
  return root;
}
