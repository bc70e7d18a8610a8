// The radio view: artwork and the current title in place of the video.
import { call } from "../api/call.ts";
import { isPoster, type Live } from "../api/lives.ts";
import { el, refill } from "../dom.ts";
import type { Player } from "../player/player.ts";
import { school } from "../school.ts";
import { showDetails } from "./details.ts";
import { isRadio } from "./detect.ts";
import { listenUrl, type Titles } from "./listen.ts";
import { handleMediaKeys, showOnLockScreen } from "./session.ts";

/** In ms. */
const pollInterval = 5000;

export class Radio {
  private readonly artwork = el("div", { class: "radio-artwork", "aria-hidden": "true" });
  private readonly title = el("p", { class: "radio-title", dir: "auto" });
  private readonly station = el("p", { class: "radio-station", dir: "auto" });
  private readonly card = el(
    "div",
    { class: "radio-card" },
    this.artwork,
    el("div", { class: "radio-text" }, this.title, this.station),
  );
  private titles: Titles | undefined;
  private active = false;
  private polling = false;

  constructor(
    private readonly player: Player,
    private readonly stage: HTMLElement,
    private readonly details?: HTMLElement,
  ) {
    stage.querySelector(".status")?.after(this.card);
    player.onChange(() => this.show());
    player.video.addEventListener("resize", () => this.show());
    document.addEventListener("shoal:language", () => this.show());
    document.addEventListener("visibilitychange", () => void this.poll());
    setInterval(() => void this.poll(), pollInterval);
    this.show();
    void this.poll();
  }

  /** Returns the stream if it is on air on this instance. */
  private onAir(): Live | undefined {
    const { live } = this.player;
    return this.active && (live?.state === "live" || live?.state === "interrupted") && !live.host ? live : undefined;
  }

  private async poll(): Promise<void> {
    const live = this.onAir();
    if (!live || this.polling || (document.hidden && this.player.video.paused)) return;
    this.polling = true;
    // After a failure, the last title stays until the next poll.
    const url = this.player.servers.url(listenUrl(live, ".json").href);
    this.titles = await call<Titles>("GET", url, { bare: true }).catch(() => this.titles);
    this.polling = false;
    this.show();
  }

  private show(): void {
    const { player } = this;
    const { live } = player;
    this.active = isRadio(player) ?? this.active;
    this.stage.classList.toggle("radio", this.active);
    this.card.hidden = !this.active;
    const onAir = this.onAir();
    if (!onAir) this.titles = undefined;
    if (this.details) showDetails(this.details, onAir, this.titles);
    if (!live || !this.active) return;

    // A listener who has rewound hears an earlier title.
    const track = player.recorded ? "" : this.titles?.title;
    const title = track || live.name;
    const station = track ? live.name : (live.channel?.displayName ?? "");
    const image = isPoster(live.poster) ? live.poster : live.channel?.avatar;
    refill(this.title, title, () => [document.createTextNode(title)]);
    refill(this.station, station, () => [document.createTextNode(station)]);
    refill(this.artwork, [live.uuid, image], () => [artwork(live.uuid, image)]);
    showOnLockScreen(title, station, image ?? live.poster);
    handleMediaKeys(player);
  }
}

function artwork(uuid: string, src: string | undefined): Element {
  if (!src) return school(uuid);
  const img = el("img", { src, alt: "" });
  img.addEventListener("error", () => img.replaceWith(school(uuid)), { once: true });
  return img;
}
