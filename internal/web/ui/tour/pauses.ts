// Measures how long the demo's picture stands still, from the frames that the browser presents.
import type { Player } from "../player/player.ts";

// All times are in ms, on the clock of performance.now.
/** The demo's clip has 25 frames a second. */
const frameDuration = 40;
/** A shorter wait for a frame is jitter. */
const minPause = 100;
const maxRemembered = 100;

export class PauseMeter {
  private pauses: { endedAt: number; duration: number }[] = [];
  private last: { at: number; count: number } | undefined;
  /** Since when every missing frame is a pause. Undefined while the viewer could not see one anyway. */
  private watchedSince: number | undefined;
  private inView = false;

  constructor(private readonly player: Player) {
    if (!("requestVideoFrameCallback" in player.video)) return;
    const onFrame = (_now: number, frame: VideoFrameCallbackMetadata) => {
      this.addFrame(frame.presentationTime, frame.presentedFrames);
      player.video.requestVideoFrameCallback(onFrame);
    };
    player.video.requestVideoFrameCallback(onFrame);
    const checkWatched = () => {
      if (!this.watched) this.watchedSince = undefined;
    };
    player.onChange(checkWatched);
    document.addEventListener("visibilitychange", checkWatched);
    // A browser may skip the frames of a video that is scrolled out of view.
    new IntersectionObserver((entries) => {
      this.inView = entries.at(-1)?.isIntersecting ?? false;
      checkWatched();
    }).observe(player.video);
  }

  /** Whether the picture is known to be standing still now. */
  get stalled(): boolean {
    if (this.watchedSince === undefined || !this.last) return false;
    return performance.now() - this.last.at > frameDuration + minPause;
  }

  /** Returns the sum of the pauses that ended after a time, or undefined if the picture was not watched throughout. */
  totalSince(time: number): number | undefined {
    if (this.watchedSince === undefined || this.watchedSince > time) return undefined;
    const recent = this.pauses.filter(({ endedAt }) => endedAt > time);
    return recent.reduce((sum, { duration }) => sum + duration, 0);
  }

  private get watched(): boolean {
    const visible = this.inView && document.visibilityState === "visible";
    return visible && this.player.wanted && !this.player.audioOnly;
  }

  private addFrame(at: number, count: number): void {
    const { last } = this;
    this.last = { at, count };
    if (this.watched) this.watchedSince ??= at;
    if (!last) return;
    // A busy page is not told of every frame. The count restarts with a new source.
    const frames = Math.max(1, count - last.count);
    const duration = at - last.at - frames * frameDuration;
    if (duration >= minPause) this.pauses = [...this.pauses, { endedAt: at, duration }].slice(-maxRemembered);
  }
}
