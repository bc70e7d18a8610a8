// Uplink tracks which video a venue withholds because its line to the server is too slow.
// Times are in s.
import type { Live } from "../../api/lives.ts";
import type { Key } from "../../i18n.ts";
import { latencyMode } from "../pacing/margin.ts";
import type { Phase } from "../session/phase.ts";
import type { Mode } from "../transports/source.ts";

/** Media is late by up to this much before the venue gives up a quality (see internal/network/uplink). */
const holdBack = 6;
/** hls.js loads another quality from the start of the segment, which playback must not have reached by then. */
const segmentLength = 2;
/** A quality is played only once it has been back for this long, or playback would start in its gap. */
const resumeAfter = holdBack + 2;
/** Video that freezes for this long may have been withheld. Audio can continue, so there need not be a stall. */
const frozenAfter = 0.4;
/** A slide show freezes all the time, so freezes cause only this many status requests a minute. */
const maxChecks = 8;
/** The interval between status requests while video is withheld. */
const limitedInterval = 3;

/** The part of the player that Uplink uses. */
export interface Limited {
  readonly video: HTMLVideoElement;
  readonly live: Live | undefined;
  readonly mode: Mode;
  readonly phase: Phase;
  readonly updates: { schedule(delay?: number): void };
  readonly audioOnly: boolean;
}

export class Uplink {
  /** Whether any of the stream's video reaches the server. */
  hasVideo = true;
  withheld: number[] = [];
  private improvedAt: number | undefined;
  /** Stays set, because the server does not know where the venue is while its line is down. */
  fromVenue = false;
  /** Set once any video has been withheld. */
  wasSlow = false;
  private frames = 0;
  private checkedAt = 0;
  private checks: number[] = [];

  constructor(private readonly player: Limited) {}

  /** The least distance to the live edge. Elsewhere than at a venue, a line that has been too slow sets it too. */
  get holdBack(): number {
    if (!this.fromVenue) return this.wasSlow ? holdBack : 0;
    return this.player.live?.latencyMode !== latencyMode.lowest || this.withheld.length > 0 ? holdBack : 0;
  }

  /** The same for LL-HLS, which needs more time to change to a lower quality. */
  get hlsHoldBack(): number {
    return this.holdBack && this.holdBack + (this.player.live?.heights?.length ? segmentLength : 0);
  }

  get notice(): Key | undefined {
    const { live, mode, audioOnly } = this.player;
    if (mode.kind !== "live" || !live || !this.withheld.includes(live.height)) return undefined;
    if (this.hasVideo) return audioOnly ? undefined : "player.uplink.reduced";
    return live.audioUrl ? "player.uplink.audio" : "player.uplink.paused";
  }

  /** Call it after each new status. Returns whether withheld has changed. */
  update(now: number): boolean {
    const { player } = this;
    this.fromVenue ||= !!player.live?.fromVenue && !!player.live.videoCodec;
    if (player.live?.state === "interrupted") return false; // the source stays open until the stream resumes
    const watching = player.mode.kind === "live" && player.live?.state === "live";
    const withheld = (watching && player.live?.withheldHeights) || [];
    const unchanged = withheld.join() === this.withheld.join();
    const improved = watching && !unchanged && withheld.every((height) => this.withheld.includes(height));
    this.improvedAt = improved ? (this.improvedAt ?? now) : undefined;
    if (unchanged || now - (this.improvedAt ?? -Infinity) < resumeAfter) return false;
    this.withheld = withheld;
    this.hasVideo = withheld.length <= (player.live?.heights?.length ?? 0);
    this.wasSlow = true;
    return true;
  }

  /** Requests the status when it may have changed. Call it regularly during playback. */
  watch(now: number): void {
    const { live, video, mode, phase, audioOnly, updates } = this.player;
    if (mode.kind !== "live" || !live?.videoCodec || live.host) return;
    if (this.withheld.length > 0) {
      if (now - this.checkedAt < limitedInterval || phase !== "playing") return;
    } else {
      const frames = video.getVideoPlaybackQuality?.().totalVideoFrames ?? 0;
      const expected = phase === "playing" && !audioOnly && !document.hidden;
      if (frames !== this.frames || frames === 0 || !expected) this.checkedAt = now;
      this.frames = frames;
      this.checks = this.checks.filter((at) => now - at < 60);
      if (now - this.checkedAt < frozenAfter || this.checks.length >= maxChecks) return;
      this.checks.push(now);
    }
    this.checkedAt = now;
    updates.schedule(0);
  }
}
