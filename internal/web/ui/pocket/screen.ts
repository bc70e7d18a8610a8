// Keeps a phone's screen from locking.
import { el } from "../dom.ts";
import { say } from "../i18n.ts";
import "../words/player.ts";
import { loadClip } from "./clip.ts";
import silentClip from "./clips/screen.mp4";
import { unlockOnTap } from "./permission.ts";
import { setPressed } from "./toggle.ts";

/** WebKit lets the screen lock during a video with the loop attribute, so a script rewinds it. In s. */
const rewindAt = 10;

/**
 * ScreenKeeper is the "Keep screen on" button. It uses a wake lock, which needs HTTPS and in Safari a
 * tap. Otherwise it plays an unmuted video with a silent audio track.
 */
export class ScreenKeeper {
  readonly button = el("button", { id: "keep-screen", type: "button", class: "button" });
  private readonly video = el("video", { playsinline: true, class: "unseen", "aria-hidden": "true", tabindex: "-1" });
  private lock: WakeLockSentinel | undefined;
  private on = false;
  private suspended = false;
  /** Counts the updates, so that one that is still waiting can tell that it is out of date. */
  private generation = 0;

  constructor() {
    const { button, video } = this;
    say(button, "player.screenOn");
    setPressed(button, false);
    unlockOnTap(video);
    button.addEventListener("click", () => void this.set(!this.on));
    video.addEventListener("timeupdate", () => {
      if (video.currentTime > rewindAt) video.currentTime = 0;
    });
    video.addEventListener("pause", () => this.onPause());
    document.addEventListener("visibilitychange", () => void this.update());
  }

  /** What keeps the screen on at the moment. */
  get method(): "wake lock" | "video" | undefined {
    if (this.lock) return "wake lock";
    return this.video.paused ? undefined : "video";
  }

  /** Turns the button on or off. It turns itself off again if the browser refuses. */
  set(on: boolean): Promise<void> {
    this.on = on;
    setPressed(this.button, on);
    return this.update();
  }

  /** Gives way to an unmuted video, which keeps the screen on itself and which iOS would pause. */
  suspend(suspended: boolean): void {
    if (suspended === this.suspended) return;
    this.suspended = suspended;
    void this.update();
  }

  private get needed(): boolean {
    return this.on && !this.suspended && !document.hidden;
  }

  /** A call or another app can pause the video. Locking the phone does too, just before it hides the page. */
  private onPause(): void {
    const { generation } = this;
    setTimeout(() => {
      if (generation === this.generation && this.needed && !this.method) void this.set(false);
    }, 1000);
  }

  private async update(): Promise<void> {
    const generation = ++this.generation;
    // compat: WakeLockSentinel.release exists wherever a lock was granted
    void this.lock?.release();
    this.lock = undefined;
    this.video.pause();
    if (!this.needed) return;

    const lock = await requestWakeLock();
    if (generation !== this.generation) await lock?.release();
    else if (lock) this.lock = lock;
    else await this.playVideo(generation);
  }

  private async playVideo(generation: number): Promise<void> {
    const { video } = this;
    try {
      if (!video.src) {
        const clip = await loadClip(silentClip);
        video.src ||= URL.createObjectURL(clip);
        document.body.append(video);
      }
      if (generation === this.generation) await video.play();
    } catch {
      if (generation === this.generation) await this.set(false);
    }
  }
}

async function requestWakeLock(): Promise<WakeLockSentinel | undefined> {
  if (!("wakeLock" in navigator)) return undefined;
  // compat: WakeLock.request is called only if navigator has wakeLock
  return navigator.wakeLock.request("screen").catch(() => undefined);
}
