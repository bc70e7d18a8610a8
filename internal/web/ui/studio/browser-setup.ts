// The one step that prepares a server and this page for going live from the browser, which needs WebRTC and HTTPS.
import { getNode } from "../api/lives.ts";
import { getNetworkSettings, type NetworkChange } from "../api/network.ts";
import { button, outcome, words } from "../buttons.ts";
import { el } from "../dom.ts";
import { hush, say } from "../i18n.ts";
import { applyNetwork, notListening } from "../network/apply.ts";
import "../words/network.ts";

export interface Situation {
  admin: boolean;
  /** The server accepts WHIP. */
  webrtc: boolean;
}

const secureOrigin = async () => (await getNode()).secureOrigin;

/** Opens this page again, at an origin that may use the camera. */
function reopen(origin: string): void {
  const url = new URL(location.pathname + location.search, origin);
  url.searchParams.set("source", "browser");
  location.assign(url);
}

/** Returns the step, or undefined if nothing is missing. */
export function browserSetup({ admin, webrtc }: Situation): HTMLElement | undefined {
  if (webrtc && isSecureContext) return undefined;
  const root = el("div", { id: "browser-setup", class: "form" });
  const result = outcome();

  async function prepare(): Promise<void> {
    const change: NetworkChange = webrtc ? {} : { protocols: [{ name: "webrtc", on: true }] };
    if (!isSecureContext && !(await secureOrigin())) change.https = { mode: "local" };
    if (Object.keys(change).length > 0) {
      result.className = "outcome";
      // Keeps a certificate that is already configured from being replaced.
      if (change.https && (await getNetworkSettings()).https.mode !== "off") delete change.https;
      if (!(await applyNetwork(change, { onRestart: () => say(result, "network.restarting") }))) return;
      hush(result);
    }
    const origin = isSecureContext ? location.origin : await secureOrigin();
    if (origin) reopen(origin);
    else if ((await getNetworkSettings()).https.failed) throw notListening();
    else say(result, "network.browser.noAddress");
  }

  async function draw(): Promise<void> {
    const origin = isSecureContext ? undefined : await secureOrigin().catch(() => undefined);
    const needsChange = !webrtc || !origin;
    if (needsChange && !admin) {
      root.append(words("p", "network.browser.ask"));
      return;
    }
    const local = !isSecureContext && (!origin || new URL(origin).hostname === location.hostname);
    const start = button(needsChange ? "network.browser.start" : "network.browser.open", "strong", result, prepare);
    start.id = "browser-setup-start";
    const steps = el(
      "ol",
      { class: "setup-steps" },
      needsChange && words("li", isSecureContext ? "network.browser.webrtc" : "network.browser.both"),
      !isSecureContext && words("li", "network.browser.secure"),
      local && words("li", "network.browser.warning"),
    );
    root.append(steps, el("div", { class: "form-actions" }, start, result));
  }

  void draw();
  return root;
}
