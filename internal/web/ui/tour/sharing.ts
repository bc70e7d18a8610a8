// Turns P2P sharing on for one player, and shows where its media comes from.
import { el } from "../dom.ts";
import { bytes, type Key, number } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import { text } from "../studio/text.ts";

/** In ms. */
const refreshInterval = 500;

export function sharingControls({ sharing }: Player): HTMLElement[] {
  sharing.enableOnce();
  const { traffic } = sharing;
  return [
    text("a", "demo.sharing.open", { id: "second-tab", class: "button strong", href: location.href, target: "_blank" }),
    el(
      "dl",
      { class: "trial-figures" },
      figure("peers", "demo.sharing.peers", () => number(traffic.peers)),
      figure("from-server", "demo.sharing.server", () => bytes(Math.max(0, traffic.loaded - traffic.fromPeers))),
      figure("from-peers", "demo.sharing.received", () => bytes(traffic.fromPeers)),
      figure("to-peers", "demo.sharing.sent", () => bytes(traffic.uploaded)),
    ),
  ];
}

function figure(id: string, name: Key, read: () => string): HTMLElement {
  const value = el("dd", { id }, read());
  setInterval(() => value.replaceChildren(read()), refreshInterval);
  return el("div", {}, text("dt", name), value);
}
