// The studio's preview. It is loaded when there is something to play.
import type { Studio } from "../api/studio.ts";
import { el } from "../dom.ts";
import type { Player } from "../player/player.ts";
import { Stage } from "../player/view/stage.ts";
import { LevelMeter } from "./level.ts";
import { previewPlayer } from "./preview-player.ts";
import { isOpen } from "./status.ts";
import { Thumbnailer } from "./thumbnail.ts";

export class Preview {
  private readonly video = el("video", { playsinline: true, preload: "auto" });
  private readonly player: Player;
  private readonly thumbnailer: Thumbnailer;
  private readonly meter: LevelMeter;
  private state = "";

  constructor(place: HTMLElement, meter: HTMLElement, ref: string) {
    this.player = previewPlayer(this.video, ref);
    new Stage(place, this.player);
    this.meter = new LevelMeter(meter, this.video);
    this.thumbnailer = new Thumbnailer(this.player);
  }

  show(s: Studio, shown: boolean): void {
    // A player that is playing polls rarely.
    const state = `${s.state} ${s.rehearsalRunning}`;
    if (this.state && state !== this.state) this.player.knock();
    this.state = state;
    if (!shown && !this.video.muted) this.player.sound.setMuted(true);
    this.meter.enabled = shown;
    this.thumbnailer.show(s.live, isOpen(s) ? (s.session?.start ?? "") : "");
  }
}
