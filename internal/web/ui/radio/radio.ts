// The radio view: artwork and the current title in place of the video.
import { call } from "../api/call.ts";
import { pathOf } from "../api/faces.ts";
import { isPoster, type Live } from "../api/lives.ts";
import { getOwner } from "../api/videos.ts";
import { el, find, refill } from "../dom.ts";
import { face } from "../face.ts";
import type { Player } from "../player/player.ts";
import { handleMediaKeys, showOnLockScreen } from "../pocket/lockscreen.ts";
import { showDetails } from "./details.ts";
import { isRadio } from "./detect.ts";
import { listenUrl, type Titles } from "./listen.ts";

/** In ms. */
const pollInterval = 5000;
/** In px. */
const artworkWidth = 600;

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
  private readonly playButton: HTMLElement;
  /** The channel's avatar in a large size, by the path of the small one. */
  private readonly avatars = new Map<string, string>();
  private titles: Titles | undefined;
  private active = false;
  private polling = false;

  constructor(
    private readonly player: Player,
    private readonly stage: HTMLElement,
    private readonly details?: HTMLElement,
  ) {
    stage.querySelector(".status")?.after(this.card);
    this.playButton = find(".begin", stage);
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
    if (this.active !== (this.playButton.parentNode === this.card)) {
      if (this.active) this.card.append(this.playButton);
      else this.card.after(this.playButton);
    }
    const onAir = this.onAir();
    if (!onAir) this.titles = undefined;
    if (this.details) showDetails(this.details, onAir, this.titles);
    if (!live || !this.active) return;

    // The tracks of a remote stream are known only once it plays, which may be muted.
    if (player.sound.silenced) {
      player.pause();
      player.sound.setMuted(false);
    }
    // A listener who has rewound hears an earlier title.
    const track = player.recorded ? "" : this.titles?.title;
    const title = track || live.name;
    const station = track ? live.name : (live.channel?.displayName ?? "");
    const image = isPoster(live.poster) ? live.poster : (this.avatarOf(live) ?? siteLogo());
    refill(this.title, title, () => [document.createTextNode(title)]);
    refill(this.station, station, () => [document.createTextNode(station)]);
    refill(this.artwork, [live.name, image], () => [face({ name: live.name, avatar: image })]);
    showOnLockScreen(title, station, image ?? live.poster);
    handleMediaKeys(player);
  }

  /** Returns the channel's small avatar until the path of the large one has arrived. */
  private avatarOf({ channel }: Live): string | undefined {
    const small = channel?.avatar;
    if (!channel || !small) return undefined;
    if (!this.avatars.has(small)) {
      this.avatars.set(small, small);
      getOwner("c", channel.name)
        .then((owner) => {
          this.avatars.set(small, pathOf(owner.avatars, artworkWidth) || small);
          this.show();
        })
        .catch(() => undefined);
    }
    return this.avatars.get(small);
  }
}

function siteLogo(): string | undefined {
  return document.querySelector<HTMLLinkElement>('link[rel="apple-touch-icon"]')?.href;
}
