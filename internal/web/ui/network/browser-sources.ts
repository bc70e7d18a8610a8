// Prepares the server to receive a browser's camera or microphone.
import { getNode } from "../api/lives.ts";
import { getNetworkSettings, type NetworkChange } from "../api/network.ts";
import { hush, say } from "../i18n.ts";
import "../words/network.ts";
import { applyNetwork, notListening } from "./apply.ts";

/** Turns on WebRTC, and HTTPS if it is needed. Streams continue. Returns false if the admin declines a restart. */
export async function allowBrowserSources(needsHttps: boolean, progress: HTMLElement): Promise<boolean> {
  const { protocols, https } = await getNetworkSettings();
  const change: NetworkChange = {};
  if (!protocols.some((p) => p.name === "webrtc" && p.on && !p.error))
    change.protocols = [{ name: "webrtc", on: true }];
  // A certificate that is already configured must not be replaced.
  if (needsHttps && https.mode === "off" && !(await getNode()).secureOrigin) change.https = { mode: "local" };
  progress.className = "outcome";
  const settings = await applyNetwork(change, { onRestart: () => say(progress, "network.restarting") });
  hush(progress);
  if (needsHttps && settings?.https.failed) throw notListening();
  return settings !== undefined;
}
