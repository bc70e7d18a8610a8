// Shows that P2P sharing is on, and lets the viewer turn it off.
import { el } from "../dom.ts";
import { say, t } from "../i18n.ts";
import type { Player } from "../player/player.ts";

export function sharingSwitch(player: Player): HTMLElement {
  const text = el("span");
  say(text, "player.sharing");
  const button = el("button", { type: "button", class: "sharing", role: "switch" }, text);
  const on = () =>
    player.way ? player.way === "mesh" || player.sharing.inSwarm : !!player.live && player.sharing.wanted(player.live);
  const show = () => {
    button.hidden = !player.sharing.available(player.live) || player.way === "native" || player.recorded;
    button.title = t("player.sharing.hint");
    button.setAttribute("aria-checked", String(on()));
  };
  button.addEventListener("click", () => {
    player.sharing.choose(!on());
    player.reopen();
    show();
  });
  player.onChange(show);
  document.addEventListener("shoal:language", show);
  show();
  return button;
}
