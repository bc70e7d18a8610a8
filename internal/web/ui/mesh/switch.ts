// Shows that P2P sharing is on, and lets the viewer turn it off.
import { el } from "../dom.ts";
import { say, t } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import { offerOf } from "./sharing.ts";

export function sharingSwitch(player: Player): HTMLElement {
  const text = el("span");
  say(text, "player.sharing");
  const button = el("button", { type: "button", class: "sharing", role: "switch" }, text);
  const on = () => {
    const { sharing, live, way } = player;
    // Consent lasts while the viewer waits for room or for a peer.
    if (offerOf(live)?.ask) return sharing.choice === "on";
    return way ? way === "mesh" || sharing.inSwarm : !!live && sharing.wanted(live);
  };
  const show = () => {
    const { sharing, live, lineSharing } = player;
    // A viewer who is asked must see the question first.
    const unanswered = !!offerOf(live)?.ask && (!sharing.choice || !!lineSharing.question());
    button.hidden = !sharing.available(live) || player.way === "native" || player.recorded || unanswered;
    button.title = t("player.sharing.hint");
    button.setAttribute("aria-checked", String(on()));
  };
  button.addEventListener("click", () => {
    if (offerOf(player.live)?.ask) return player.lineSharing.answer(!on());
    player.sharing.choose(!on());
    player.reopen();
    show();
  });
  player.onChange(show);
  document.addEventListener("shoal:language", show);
  show();
  return button;
}
