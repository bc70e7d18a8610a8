// The checks of "Test this phone". Each one throws the cause of a failure. Details are in English,
// because they go into bug reports.
import type { Key } from "../i18n.ts";
import { opusType } from "../languages/support.ts";
import languageClip from "../pocket/clips/language.mp4";
import radioClip from "../pocket/clips/radio.mp4";
import videoClip from "../pocket/clips/video.mp4";
import { KeepAlive } from "../pocket/keepalive.ts";
import { handleActions } from "../pocket/lockscreen.ts";
import { unlockOnTap } from "../pocket/permission.ts";
import { ScreenKeeper } from "../pocket/screen.ts";
import { nextEvent, playClip } from "./stream.ts";

export const checkNames = ["video", "language", "screen", "locked", "controls"] as const;
export type CheckName = (typeof checkNames)[number];

export interface Result {
  verdict: "passed" | "failed" | "skipped";
  detail: string;
}

const videoType = 'video/mp4; codecs="avc1.42c01e,mp4a.40.2"';

// All in s.
/** Longer than a phone's shortest automatic lock. */
const untouchedTime = 45;
/** Android freezes a page 90 s after its last audio. */
const silentTime = 100;
/** Timers that are this late show that the page was stopped. */
const maxTimerGap = 10;
const controlsTimeout = 60;

/** Unlike performance.now, this clock runs while the phone sleeps. In s. */
const now = () => Date.now() / 1000;
const tick = () => new Promise((resolve) => setTimeout(resolve, 250));
const passed = (detail: string): Result => ({ verdict: "passed", detail });
const skipped = (detail: string): Result => ({ verdict: "skipped", detail });

export class Checks {
  private readonly audio = new Audio();
  private readonly keepAlive = new KeepAlive();
  private readonly keeper = new ScreenKeeper();
  private pausePressed = false;
  private skipping = false;

  constructor(
    private readonly preview: HTMLVideoElement,
    private readonly instruct: (key: Key, secondsLeft?: number) => void,
  ) {
    unlockOnTap(preview);
    unlockOnTap(this.audio);
  }

  /** Runs every check, and reports each result as soon as it is known. Call it from a tap. */
  async run(report: (name: CheckName, result: Result) => void): Promise<void> {
    for (const name of checkNames) {
      this.skipping = false;
      const result = await this[name]().catch((error): Result => ({ verdict: "failed", detail: String(error) }));
      report(name, result);
    }
    this.keepAlive.set(false);
  }

  /** Skips the check that is waiting for the user. */
  skip(): void {
    this.skipping = true;
  }

  private async video(): Promise<Result> {
    this.instruct("phonetest.step.playing");
    const method = await playClip(this.preview, videoClip, videoType);
    if (this.preview.videoWidth === 0) throw new Error("no video was decoded");
    return passed(method);
  }

  private async language(): Promise<Result> {
    if (!opusType) throw new Error("no Opus in Media Source Extensions");
    const method = await playClip(this.audio, languageClip, opusType);
    return passed(method);
  }

  private async screen(): Promise<Result> {
    await this.keeper.set(true);
    try {
      return await this.waitUntouched();
    } finally {
      await this.keeper.set(false);
    }
  }

  private async waitUntouched(): Promise<Result> {
    const { method } = this.keeper;
    if (!method) throw new Error("the browser refused both a wake lock and a video");
    const start = now();
    let hiddenAt = 0;
    void nextEvent(document, "visibilitychange").then(() => {
      hiddenAt = now();
    });
    while (now() - start < untouchedTime) {
      this.instruct("phonetest.step.untouched", start + untouchedTime - now());
      await tick();
      if (hiddenAt) throw new Error(`${method}, hidden after ${Math.round(hiddenAt - start)} s`);
      if (this.skipping) return skipped(method);
    }
    return passed(`${method}, ${untouchedTime} s`);
  }

  /** Imitates an interpreter who starts late: silence, and then audio from the server. */
  private async locked(): Promise<Result> {
    if (document.hidden) await nextEvent(document, "visibilitychange"); // the instruction must be seen
    this.instruct("phonetest.step.lock");
    this.keepAlive.set(true);
    this.pausePressed = false;
    handleActions({
      pause: () => {
        this.pausePressed = true;
      },
    });
    while (!(await this.waitLocked())) {
      if (this.skipping) return skipped("not locked for long enough");
    }
    await this.playMelody();
    return passed(`audio started after ${silentTime} s of silence`);
  }

  /** Returns true once the page has been hidden for silentTime, and false as soon as it is visible. */
  private async waitLocked(): Promise<boolean> {
    const start = now();
    while (now() - start < silentTime) {
      const before = now();
      await tick();
      const gap = Math.round(now() - before);
      if (gap > maxTimerGap)
        throw new Error(`the page was stopped after ${Math.round(before - start)} s, for ${gap} s`);
      if (!document.hidden) return false;
    }
    return true;
  }

  private async controls(): Promise<Result> {
    if (!("mediaSession" in navigator)) throw new Error("no Media Session API");
    if (!document.hidden && !this.pausePressed) return skipped("not locked");
    const start = now();
    while (!this.pausePressed && document.hidden && now() - start < controlsTimeout) await this.playMelody();
    if (!this.pausePressed) throw new Error("Pause was not received");
    return passed("Pause was received");
  }

  private playMelody(): Promise<string> {
    return playClip(this.audio, radioClip, 'audio/mp4; codecs="mp4a.40.2"');
  }
}
