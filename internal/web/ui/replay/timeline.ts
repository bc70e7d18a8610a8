// The trim editor's timeline: a filmstrip with a handle at each end of the selection, and a playhead.
import { el } from "../dom.ts";
import { figures } from "../duration.ts";

const frameCount = 10;
const frameSize = { width: 160, height: 90 };

export class Timeline {
  readonly root: HTMLElement;
  private readonly strip = el("div", { class: "timeline-strip", "aria-hidden": "true" });
  private readonly ruler = el("div", { class: "timeline-ruler hint", "aria-hidden": "true" });
  private duration = 0;

  /** @param sliders the handles, whose values are times in ms */
  constructor(id: string, video: HTMLVideoElement, ...sliders: HTMLInputElement[]) {
    const marks = ["timeline-selection", "timeline-playhead"].map((name) => el("div", { class: name }));
    const track = el("div", { class: "timeline-track" }, this.strip, ...marks);
    this.root = el("div", { id, class: "timeline" }, track, ...sliders, this.ruler);
    // The keyboard seeks with the video's own controls.
    const scrub = (event: PointerEvent) => {
      if (event.buttons !== 1) return;
      track.setPointerCapture(event.pointerId);
      const { left, width } = track.getBoundingClientRect();
      video.currentTime = (Math.min(1, Math.max(0, (event.clientX - left) / width)) * this.duration) / 1000;
    };
    track.addEventListener("pointerdown", scrub);
    track.addEventListener("pointermove", scrub);
    for (const type of ["timeupdate", "seeking"])
      video.addEventListener(type, () => this.place("--playhead", video.currentTime * 1000));
  }

  /** @param url the video to take frames from; undefined if it has only audio */
  load(duration: number, url: string | undefined): void {
    this.duration = duration;
    this.ruler.replaceChildren(...[0, 1, 2, 3, 4].map((i) => el("span", {}, figures((duration * i) / 4000))));
    if (url && !this.strip.firstChild) this.drawFrames(url);
  }

  /** Makes the next load draw the frames again. */
  forgetFrames(): void {
    this.strip.replaceChildren();
  }

  select(start: number, end: number): void {
    this.place("--start", start);
    this.place("--end", Math.max(start, end));
  }

  private place(property: string, time: number): void {
    this.root.style.setProperty(property, `${Math.min(100, (100 * time) / (this.duration || 1))}%`);
  }

  /** Seeks through a second video, one frame at a time, so that a small server is not flooded. */
  private drawFrames(url: string): void {
    const size = { width: String(frameSize.width), height: String(frameSize.height) };
    const frames = Array.from({ length: frameCount }, () => el("canvas", size));
    this.strip.append(...frames);
    const video = el("video", { preload: "metadata", playsinline: true });
    video.muted = true;
    let next = 0;
    const seek = () => {
      if (next < frameCount && this.root.isConnected) {
        video.currentTime = ((next + 0.5) * this.duration) / frameCount / 1000;
        return;
      }
      video.removeAttribute("src");
      video.load(); // releases the decoder and the connection
    };
    video.addEventListener("loadedmetadata", seek);
    video.addEventListener("seeked", () => {
      const height = (frameSize.width * video.videoHeight) / (video.videoWidth || 1);
      frames[next++]?.getContext("2d")?.drawImage(video, 0, (frameSize.height - height) / 2, frameSize.width, height);
      seek();
    });
    video.src = url;
  }
}
