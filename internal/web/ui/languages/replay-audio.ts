// Plays one of a replay's recorded languages in step with its video.
import { fallBackTo } from "../api/call.ts";
import { el } from "../dom.ts";

import type { RecordedLanguage } from "./recorded.ts";

/** "absent" means that nobody interpreted at the video's position. */
export type ReplayReception = "off" | "playing" | "absent" | "paused" | "failing";

export interface Options {
  video: HTMLVideoElement;
  load(): Promise<RecordedLanguage[]>;
  url(path: string): string;
  /** Called several times a second while a language is chosen. */
  changed(): void;
}

// All in ms.
const checkInterval = 100;
/** The list shows a deleted language, and has a new token. */
const reloadInterval = 15_000;
const retryInterval = 3000;

// All in s.
/** The audio starts muted this long before an interpreter does. */
const preroll = 3;
/** A smaller difference from the video is left alone, and a larger one than maxDrift needs a seek. */
const minDrift = 0.03;
const maxDrift = 0.3;

export class ReplayAudio {
  readonly audio = el("audio", { preload: "auto" });
  /** The chosen language, or "". */
  code = "";
  private loadedAt = performance.now();
  private isRefused = false;

  constructor(
    public languages: RecordedLanguage[],
    private readonly options: Options,
  ) {
    this.audio.muted = true;
    setInterval(() => this.check(), checkInterval);
    for (const event of ["play", "pause", "seeking", "seeked", "waiting", "playing", "ratechange", "timeupdate"]) {
      options.video.addEventListener(event, () => this.check());
    }
    this.audio.addEventListener("playing", () => (this.isRefused = false));
  }

  get reception(): ReplayReception {
    if (!this.language) return "off";
    if (this.audio.error) return "failing";
    if (!this.isInterpreted(0)) return "absent";
    return this.isRefused ? "paused" : "playing";
  }

  /** Call this from a click, which permits the element to play from then on. */
  choose(code: string): void {
    this.code = code;
    this.isRefused = false;
    this.open();
    if (code) this.play();
  }

  private get language(): RecordedLanguage | undefined {
    return this.languages.find(({ code }) => code === this.code);
  }

  private open(): void {
    const { audio, language } = this;
    if (language) audio.src = this.options.url(language.url);
    else audio.removeAttribute("src");
    audio.load();
  }

  private play(): void {
    this.audio.play().catch((error: unknown) => {
      // Other failures are interruptions by a pause, or appear as the element's error.
      this.isRefused = error instanceof DOMException && error.name === "NotAllowedError";
    });
  }

  /** Reports whether there is an interpreter at the video's position, or so many seconds later. */
  private isInterpreted(within: number): boolean {
    const now = this.options.video.currentTime * 1000;
    return !!this.language?.interpreted.some(({ start, end }) => start <= now + within * 1000 && now < end);
  }

  private check(): void {
    if (!this.code) return;
    if (performance.now() - this.loadedAt > (this.audio.error ? retryInterval : reloadInterval)) void this.reload();
    this.follow();
    this.options.changed();
  }

  private follow(): void {
    const { audio } = this;
    const { video } = this.options;
    const isNeeded = this.isInterpreted(preroll) && !audio.error;
    const isMoving = !video.paused && !video.seeking && video.readyState >= video.HAVE_FUTURE_DATA;
    if (!isNeeded || !isMoving) audio.pause();
    if (!isNeeded || audio.seeking || audio.readyState < audio.HAVE_METADATA) return;
    const lead = audio.currentTime - video.currentTime;
    if (Math.abs(lead) > (audio.paused ? minDrift * 3 : maxDrift) && video.currentTime < audio.duration) {
      audio.currentTime = video.currentTime;
    }
    if (isMoving && audio.paused && !audio.ended && !this.isRefused) this.play();
    // Each change of the rate can click, so there are only three.
    const correction = Math.abs(lead) < minDrift ? 1 : 1 - 0.08 * Math.sign(lead);
    const rate = video.playbackRate * correction;
    if (audio.playbackRate !== rate) audio.playbackRate = rate;
  }

  private async reload(): Promise<void> {
    this.loadedAt = Infinity;
    // A failure shows as that of the audio, or of the video.
    this.languages = await this.options.load().catch(fallBackTo(this.languages));
    this.loadedAt = performance.now();
    if (this.audio.error || !this.language) this.open();
    this.options.changed();
  }
}
