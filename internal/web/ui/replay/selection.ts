// The part of a recording that viewers get, with the controls that change and preview it. The trim
// editor and the review arrange them differently. Times are in ms.
import { ignoreFailure } from "../api/call.ts";
import type { Trim } from "../api/sharing.ts";
import { el } from "../dom.ts";
import { figures } from "../duration.ts";
import { Mistake } from "../form.ts";
import { say } from "../i18n.ts";
import "../words/trim.ts";
import { Handle } from "./handle.ts";
import { Timeline } from "./timeline.ts";
import { type Edge, frameInset, parseTime } from "./times.ts";

/** How much of the end is previewed. */
const lead = 4000;

export class Selection {
  readonly start: Handle;
  readonly end: Handle;
  readonly timeline: Timeline;
  readonly summary: HTMLElement;
  private duration = 0;
  /** Set while a preview plays, which stops at the end of the selection. */
  private isPreviewing = false;

  /**
   * @param id starts the IDs of the controls
   * @param video plays the untrimmed recording
   * @param onMove is called after the user has moved an edge
   */
  constructor(
    id: string,
    private readonly video: HTMLVideoElement,
    onMove?: (edge: Edge) => void,
  ) {
    const handle = (edge: Edge) =>
      new Handle(`${id}-${edge}`, edge, video, () => {
        this.show(edge);
        onMove?.(edge);
      });
    this.start = handle("start");
    this.end = handle("end");
    this.timeline = new Timeline(`${id}-timeline`, video, this.start.slider, this.end.slider);
    this.summary = el("p", { id: `${id}-summary`, role: "status" });
    video.addEventListener("timeupdate", () => this.stopAtEnd());
    video.addEventListener("seeking", () => {
      if (!this.hasPlayhead) this.isPreviewing = false; // the user wants to see what lies outside
    });
  }

  /** @param url of the untrimmed recording */
  load(trim: Trim, url: string): void {
    this.duration = trim.duration;
    this.timeline.load(trim.duration, trim.hasVideo ? url : undefined);
    this.start.reset(trim.starts, trim.start, trim.duration);
    this.end.reset(trim.ends, trim.end, trim.duration);
    this.video.classList.toggle("audio", !trim.hasVideo);
    this.describe();
  }

  selectAll(): void {
    this.start.value = 0;
    this.end.value = this.duration;
    this.show("start");
  }

  /** Reports whether the player is at a moment that viewers get. */
  get hasPlayhead(): boolean {
    const position = this.video.currentTime * 1000;
    return position >= this.start.value && (position < this.end.value || this.end.value >= this.duration);
  }

  /** Pauses the player on the first or last frame that viewers get. */
  show(edge: Edge): void {
    this.isPreviewing = false;
    this.video.pause();
    this.video.currentTime = (edge === "start" ? this.start.value + frameInset : this.end.value - frameInset) / 1000;
    this.describe();
  }

  /** Plays from the start, or the last seconds before the end. */
  play(edge: Edge): void {
    const first = this.start.value + frameInset;
    this.video.currentTime = (edge === "start" ? first : Math.max(first, this.end.value - lead)) / 1000;
    this.isPreviewing = true;
    this.video.play().catch(ignoreFailure); // the error event reports it
    // A timeupdate can come a quarter of a second late, and the next speaker would be heard.
    const watch = () => {
      this.stopAtEnd();
      if (this.isPreviewing && !this.video.paused) requestAnimationFrame(watch);
    };
    requestAnimationFrame(watch);
  }

  /** Throws a Mistake unless the fields select something. */
  check(): void {
    const { start, end } = this;
    for (const { text } of [start, end]) if (parseTime(text.value) === undefined) throw new Mistake(text, "trim.time");
    if (start.isPastEnd) throw new Mistake(start.text, "trim.order");
    if (end.value <= start.value) throw new Mistake(end.text, "trim.order");
  }

  private stopAtEnd(): void {
    if (!this.isPreviewing || this.video.seeking) return;
    if (this.video.ended || this.video.currentTime * 1000 >= this.end.value) this.show("end");
  }

  private describe(): void {
    const { start, end } = this;
    const args = { kept: figures((end.value - start.value) / 1000), all: figures(this.duration / 1000) };
    this.timeline.select(start.value, end.value);
    say(this.summary, end.value > start.value ? "trim.summary" : "trim.order", args);
  }
}
