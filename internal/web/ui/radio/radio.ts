// The radio view: artwork and the current title in place of the video.
import { call, fallBackTo, ignoreFailure } from "../api/call.ts";
import { pathOf } from "../api/faces.ts";
import { isPoster, type Live } from "../api/lives.ts";
import { getOwner } from "../api/videos.ts";
import { shortTitle } from "../dated-title.ts";
import { el, find, refill } from "../dom.ts";
import { label } from "../i18n.ts";
import { icon, setIcon } from "../icons.ts";
import type { Player } from "../player/player.ts";
import { handleMediaKeys, showOnLockScreen } from "../pocket/lockscreen.ts";
import { art, siteLogo } from "./art.ts";
import { showDetails } from "./details.ts";
import { isRadio } from "./detect.ts";
import { coverUrl, listenUrl, type Titles } from "./listen.ts";
import { nowPlaying } from "./now-playing.ts";

/** In ms. */
const pollInterval = 5000;
/** While the server's line is filling. Fifty listeners' polls would otherwise cost as much as the stream. In ms. */
const slowPollInterval = 20_000;
/** In px. */
const artworkWidth = 600;

export class Radio {
  private readonly artwork = el("div", { class: "radio-artwork", "aria-hidden": "true" });
  private readonly glow = el("div", { class: "radio-glow" });
  private readonly lines = el("div", { class: "radio-text" });
  private readonly playIcon = icon("play");
  private readonly playButton = el("button", { type: "button", class: "begin" }, this.playIcon);
  private readonly card = el("div", { class: "radio-card" }, this.artwork, this.lines, this.playButton);
  /** The card takes the place of this button, which cannot pause. */
  private readonly videoButton: HTMLElement;
  private image: string | undefined;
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
    player.video.after(this.glow);
    this.videoButton = find(".begin", stage);
    this.playButton.addEventListener("click", () => player.toggle());
    player.onChange(() => this.show());
    player.video.addEventListener("resize", () => this.show());
    document.addEventListener("shoal:language", () => this.show());
    document.addEventListener("visibilitychange", () => void this.poll());
    this.show();
    this.keepPolling();
  }

  private keepPolling(): void {
    void this.poll();
    setTimeout(() => this.keepPolling(), this.player.live?.mesh?.ask ? slowPollInterval : pollInterval);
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
    this.titles = await call<Titles>("GET", url, { bare: true }).catch(fallBackTo(this.titles));
    this.polling = false;
    this.show();
  }

  private show(): void {
    const { player } = this;
    const { live } = player;
    this.active = isRadio(player) ?? this.active;
    this.stage.classList.toggle("radio", this.active);
    if (this.active) this.videoButton.replaceWith(this.card);
    else this.card.replaceWith(this.videoButton);
    const onAir = this.onAir();
    if (!onAir) this.titles = undefined;
    if (this.details) showDetails(this.details, this.active ? live : undefined, this.titles);
    if (!live || !this.active) return;

    // The tracks of a remote stream are known only once it plays, which may be muted.
    if (player.sound.silenced) {
      player.pause();
      player.sound.setMuted(false);
    }
    const action = player.video.paused ? "play" : "pause";
    setIcon(this.playIcon, action);
    label(this.playButton, `player.${action}`);
    this.showTrack(live);
    handleMediaKeys(player);
  }

  private showTrack(live: Live): void {
    // A listener who has rewound hears an earlier title.
    const titles = this.player.recorded ? undefined : this.titles;
    const now = nowPlaying(shortTitle(live), live.channel?.displayName ?? "", titles);
    const lines = ["program", "title", "artist", "album"] as const;
    refill(this.lines, now, () =>
      lines.filter((line) => now[line]).map((line) => el("p", { class: `radio-${line}`, dir: "auto" }, now[line])),
    );
    const logo = isPoster(live.poster) ? live.poster : (this.avatarOf(live) ?? siteLogo());
    const name = titles?.show || shortTitle(live);
    // A new access token must not load the same cover again.
    refill(this.artwork, [name, now.cover ?? logo], () => {
      this.image = now.cover ? coverUrl(live, now.cover) : logo;
      this.glow.style.backgroundImage = this.image ? `url(${JSON.stringify(this.image)})` : "";
      if (!this.image) return [art(name)];
      const image = el("img", { src: this.image, alt: "" });
      image.addEventListener("error", () => image.replaceWith(art(name)));
      return [image];
    });
    showOnLockScreen(now.title, now.artist, this.image ?? live.poster);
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
        .catch(ignoreFailure);
    }
    return this.avatars.get(small);
  }
}
