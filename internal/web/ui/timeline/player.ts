// Plays a stream's recordings by the clock, one part after the other.
import { ignoreFailure, query } from "../api/call.ts";
import type { Part } from "../api/timeline.ts";
import { find } from "../dom.ts";
import { hush, say } from "../i18n.ts";
import type { Draft } from "./draft.ts";
import { secondOf } from "./labels.ts";
import { periodOf, positionOf, timeOf } from "./periods.ts";

/** It dispatches "time" when its time changes. */
export class ClockPlayer extends EventTarget {
  /** By the clock, in ms. */
  time = 0;
  private readonly video = find<HTMLVideoElement>("#timeline-video");
  private readonly notice = find("#player-notice");
  private part: Part | undefined;

  constructor(private readonly draft: Draft) {
    super();
    this.video.addEventListener("loadedmetadata", () => this.moveVideo());
    for (const type of ["timeupdate", "seeking"]) this.video.addEventListener(type, () => this.readVideo());
    this.video.addEventListener("ended", () => this.playNextPart());
    this.video.addEventListener("error", () => say(this.notice, "timeline.unplayable"));
    draft.addEventListener("select", () => this.seek(draft.selected?.start ?? 0));
    document.addEventListener("shoal:language", () => this.setTime(this.time));
  }

  /** Keeps playing if it was. A time in a gap leads to the media after it. */
  seek(time: number): void {
    const { parts } = this.draft.timeline;
    const part = parts.find((part) => time < Date.parse(part.end)) ?? parts.at(-1);
    this.part = part;
    this.setTime(part ? Math.max(time, Date.parse(part.start)) : time);
    this.video.hidden = !part?.media;
    if (!part?.media) {
      this.video.pause();
      hush(this.notice);
      return;
    }
    this.video.parentElement?.classList.toggle("audio", part.audio);
    // An edit gives a video other media under the same path.
    const url = part.media + query({ v: Object.values(periodOf(part)).join("-") });
    if (this.video.getAttribute("src") === url && !this.video.error) {
      this.moveVideo();
      return;
    }
    const wasPlaying = !this.video.paused;
    hush(this.notice);
    this.video.src = url;
    if (wasPlaying) this.play();
  }

  private play(): void {
    this.video.play().catch(ignoreFailure); // the error event reports it
  }

  private moveVideo(): void {
    if (!this.part || this.video.readyState === HTMLMediaElement.HAVE_NOTHING) return;
    this.video.currentTime = positionOf(this.part, this.time) / 1000;
  }

  private readVideo(): void {
    if (!this.part?.media || this.video.readyState === HTMLMediaElement.HAVE_NOTHING) return;
    this.setTime(timeOf(this.part, Math.round(this.video.currentTime * 1000)));
  }

  private playNextPart(): void {
    const end = Date.parse(this.part?.end ?? "");
    const next = this.draft.timeline.parts.find((part) => Date.parse(part.start) >= end);
    if (!next?.media) return;
    this.seek(Date.parse(next.start));
    this.play();
  }

  private setTime(time: number): void {
    this.time = time;
    say(find("#player-time"), "timeline.position", { time: secondOf(time) });
    this.dispatchEvent(new Event("time"));
  }
}
