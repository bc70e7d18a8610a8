// Pacer keeps playback at the target latency, and stores the margin that the link needs.

import type { Live } from "../../api/lives.ts";
import { now } from "../clock.ts";
import { saveFinding } from "../transports/link.ts";
import type { Mode, Position, Source } from "../transports/source.ts";
import { appleWebKit } from "../transports/transports.ts";
import { CatchUp } from "./catchup.ts";
import { latencyMode, type Margin } from "./margin.ts";

/** The time between two calls of step, in ms. */
export const stepInterval = 200;

interface Host {
  readonly video: HTMLVideoElement;
  readonly live: Live | undefined;
  readonly mode: Mode;
  readonly source: Source | undefined;
  readonly margin: Margin;
  readonly rewind: { readonly held: boolean };
  buffer(): number;
}

export class Pacer {
  private readonly catchUp = new CatchUp({ fixedRate: appleWebKit });
  private savedMargin = -1;

  constructor(private readonly player: Host) {}

  restart(): void {
    this.catchUp.restart();
  }

  /** Corrects the speed and position of a video that is playing. */
  step(position: Position & { target: number }): void {
    const { video, mode, source, rewind } = this.player;
    if (mode.kind === "live") this.learn();
    if (source?.realtime) return;
    if (rewind.held) {
      if (video.playbackRate !== 1) video.playbackRate = 1;
      return;
    }
    const { jump, rate } = this.catchUp.next({ ...position, now: now(), buffer: this.player.buffer() });
    if (jump > 0) video.currentTime += jump;
    if (video.playbackRate !== rate) video.playbackRate = rate;
  }

  private learn(): void {
    const { margin, live, source } = this.player;
    margin.mode = live?.latencyMode ?? latencyMode.automatic;
    margin.played(stepInterval / 1000);
    const { learned } = margin;
    // Other sources say nothing about the link to this server.
    const direct = (source?.pushed && source.way !== "mesh") || (source?.way === "lowLatency" && !live?.host);
    if (!direct || learned === undefined || Math.abs(learned - this.savedMargin) < 0.05) return;
    this.savedMargin = learned;
    saveFinding("margin", learned);
  }
}
