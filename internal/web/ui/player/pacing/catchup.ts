// CatchUp decides how fast a live is played, so that its delay stays near a target. It is pure: it is told what is
// measured and answers what to do. hls.js has something like it, but does nothing while less than a second is buffered,
// which is always the case here.

/** What is measured, in seconds. */
export interface Sample {
  /** A clock that never goes back. */
  now: number;
  /** Distance from the playhead to the live edge. */
  delay: number;
  /** Media buffered without a hole from the playhead on. */
  buffer: number;
  /** The distance to keep. */
  target: number;
  /** A backlog is arriving, so a jump would fall short. */
  filling?: boolean;
  /** Overrides the distance from the target at which correction starts. */
  tolerance?: number;
}

export interface Step {
  /** For HTMLMediaElement.playbackRate. */
  rate: number;
  /** Seconds by which to jump forward at once; 0 not to. */
  jump: number;
}

/** Nobody hears that music is 4 % slow; more than 10 % fast is heard, and is the limit that the design sets. */
const slowest = 0.96;
const fastest = 1.1;

/** Start to correct at this distance from the target, stop at the smaller one: else the rate flutters. */
const tolerance = 0.06;
const settled = 0.015;

/** Speed per second of distance. 0.2 s away gives the full 10 %. */
const gain = 0.5;

/** With less than this ahead, hurrying would only bring the next stall. */
const thinBuffer = 0.1;

/** So far behind that playing faster would take half a minute: jump. */
const tooFar = 4;

/**
 * In its first seconds a player may jump for less: it starts at a keyframe, up to a segment behind. It waits until what
 * it has loaded reaches nearly as far as it wants to jump, so that one jump is enough.
 */
const settlingTime = 4;
const settlingJump = 0.3;
const worthwhile = 0.8;

/** Between two jumps, so that the first can show its effect. */
const jumpPause = 1.5;

/** At a fixed rate, latency is corrected by a jump once it exceeds the target by this much. */
const fixedRateJump = 0.6;

export class CatchUp {
  private correcting = false;
  private startedAt: number | undefined;
  private jumpedAt = -Infinity;

  /** With fixedRate, the rate stays 1. */
  constructor(private readonly options = { fixedRate: false }) {}

  /** To be called several times a second while the media plays. */
  next(s: Sample): Step {
    this.startedAt ??= s.now;
    const distance = s.delay - s.target;

    const jump = this.jump(s, distance);
    if (jump > 0) {
      this.jumpedAt = s.now;
      this.correcting = false;
      return { rate: 1, jump };
    }
    return { rate: this.options.fixedRate ? 1 : this.rate(distance, s.buffer, s.tolerance), jump: 0 };
  }

  /** Playback begins anew (another source, or after a pause): jumping for little is allowed again. */
  restart(): void {
    this.startedAt = undefined;
    this.jumpedAt = -Infinity;
    this.correcting = false;
  }

  private jump(s: Sample, distance: number): number {
    if (s.filling || s.now - this.jumpedAt < jumpPause) return 0;
    // Far behind, the jump may leave what is buffered: nothing of it is worth waiting for.
    if (distance >= tooFar) return distance;
    const settling = s.now - (this.startedAt ?? s.now) < settlingTime;
    const drifted = this.options.fixedRate && distance >= fixedRateJump;
    if (!drifted && (!settling || distance < settlingJump)) return 0;
    const reach = Math.min(distance, s.buffer - s.target / 2);
    return reach >= worthwhile * distance ? reach : 0;
  }

  private rate(distance: number, buffer: number, threshold = tolerance): number {
    const size = Math.abs(distance);
    if (this.correcting ? size < settled : size < threshold) {
      this.correcting = false;
      return 1;
    }
    this.correcting = true;
    if (distance > 0 && buffer < thinBuffer) return 1;
    const rate = 1 + Math.sign(distance) * Math.max(0.01, size * gain);
    return Math.round(Math.min(fastest, Math.max(slowest, rate)) * 100) / 100;
  }
}
