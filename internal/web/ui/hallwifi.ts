// "Watch on the hall's Wi-Fi" on a public server's watch page; see package hallwifi.
import { call } from "./api/call.ts";
import type { Reply } from "./api/types.ts";
import { el } from "./dom.ts";
import { say } from "./i18n.ts";
import type { Player } from "./player/player.ts";
import { pageState } from "./state.ts";
import "./words/hallwifi.ts";

/** Adds the offer at the start of parent for a guest at the venue, and at its end for anyone else. */
export function offerHallWifi(player: Player, parent: HTMLElement): void {
  const { hallWifi } = pageState();
  if (!hallWifi) return;
  const near = hallWifi === "near";
  const hint = el("p", { role: "status" });
  const link = el("button", { type: "button", class: near ? "button strong" : "button" });
  say(link, "hallwifi.link");
  const offer = el("div", { id: "hall-wifi", class: near ? "notice" : "facts below", hidden: true });
  if (near) {
    say(hint, "hallwifi.near");
    offer.append(hint, link);
    parent.prepend(offer);
  } else {
    offer.append(link, hint);
    parent.append(offer);
  }
  player.onChange(() => {
    const { live } = player;
    offer.hidden = !live || Boolean(live.host) || live.state === "replay" || live.state === "ended";
  });
  link.addEventListener("click", async () => {
    const reply = await call<Reply<"findHallWifi">>("POST", "/api/v1/shoal/hall-wifi").catch(() => undefined);
    if (reply?.origin) location.assign(reply.origin + location.pathname);
    else say(hint, "hallwifi.far");
  });
}
