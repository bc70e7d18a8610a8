// The trim editor. It previews the original, which only the owner can load.
import { ignoreFailure } from "../api/call.ts";
import { getTrim, originalUrl, putTrim, type Trim } from "../api/sharing.ts";
import { button, checkbox, worded } from "../controls.ts";
import { el } from "../dom.ts";
import { figures } from "../duration.ts";
import { Mistake, onSubmit, showFilled } from "../form.ts";
import { label, say } from "../i18n.ts";
import type { TrimPart } from "./part.ts";
import { Timeline } from "./timeline.ts";
import { nearest, parseTime } from "./times.ts";
import "../words/trim.ts";

/** The start or the end: a handle on the timeline, a text field and a button, which all snap to the cut points. */
class Handle {
  readonly root: HTMLElement;
  readonly text: HTMLInputElement;
  readonly slider: HTMLInputElement;
  private points: number[] = [];
  private index = 0;

  constructor(which: "start" | "end", video: HTMLVideoElement, changed: () => void) {
    this.text = el("input", { id: `trim-${which}`, class: "trim-time", autocomplete: "off" });
    this.slider = el("input", { id: `trim-${which}-slider`, type: "range", min: "0" });
    label(this.slider, `trim.${which}`);
    const here = button(`trim.${which}.here`, `trim-${which}-here`);
    const move = (time: number | undefined) => {
      if (time === undefined) return; // saving reports it
      this.value = time;
      changed();
    };
    this.slider.addEventListener("input", () => {
      // An arrow key moves the slider by 1 ms, which stands for one cut point.
      const by = this.slider.valueAsNumber - Math.round(this.value);
      move(Math.abs(by) === 1 ? (this.points[this.index + by] ?? this.value) : this.slider.valueAsNumber);
    });
    this.text.addEventListener("change", () => {
      if (which === "end" || !this.isPastEnd) move(parseTime(this.text.value)); // saving reports it
    });
    here.addEventListener("click", () => move(video.currentTime * 1000));
    this.root = el(
      "div",
      { class: "form-row trim-row" },
      worded("label", `trim.${which}`, { for: this.text.id }),
      this.text,
      here,
    );
  }

  reset(points: number[], value: number, duration: number): void {
    this.points = points;
    this.slider.max = String(Math.max(duration, points.at(-1) ?? 0));
    this.value = value;
  }

  get isPastEnd(): boolean {
    return (parseTime(this.text.value) ?? 0) > Number(this.slider.max);
  }

  /** Reports whether the text field has something that the handle has not taken over. */
  get isTyped(): boolean {
    return this.text.value !== figures(this.value / 1000);
  }

  get value(): number {
    return this.points[this.index] ?? 0;
  }

  set value(time: number) {
    this.index = nearest(this.points, time);
    this.slider.valueAsNumber = this.value;
    this.text.value = figures(this.value / 1000);
    this.slider.setAttribute("aria-valuetext", this.text.value);
  }
}

/** How much of the end is previewed, in seconds. */
const lead = 3;

/**
 * Appends the editor to place, with a Save button of its own and a preview. saved is called after each
 * change of the video.
 */
export function showTrim(place: HTMLElement, uuid: string, saved: (trim: Trim) => Promise<void>): void {
  const form = el("form", { id: "trim-form", class: "form" });
  place.append(form);
  const part = fillTrimEditor(form, uuid, saved);
  form.append(el("div", { class: "form-actions" }, button("form.save", "trim-save", "submit")));
  const send = async () => {
    const store = await part.prepare();
    await store();
  };
  onSubmit(form, { send, done: "trim.saved", hasChanges: part.hasChanges });
}

/**
 * Fills root, which must be in the page, with the editor's controls.
 * @param player the page's own player; without one, the editor adds a preview
 */
export function fillTrimEditor(
  root: HTMLElement,
  uuid: string,
  saved: (trim: Trim) => Promise<void>,
  player?: HTMLVideoElement,
): TrimPart {
  const video = player ?? el("video", { id: "trim-video", class: "trim-video", controls: true, playsinline: true });
  video.preload = "metadata";
  label(video, "trim.preview");
  const summary = el("p", { id: "trim-summary", role: "status" });
  const thumbnail = checkbox("trim.thumbnail", "trim-thumbnail");
  const [playStart, playEnd, all] = [
    button("trim.play.start", "trim-play-start"),
    button("trim.play.end", "trim-play-end"),
    button("trim.all", "trim-all"),
  ];
  const unplayable = worded("p", "trim.unplayable", { class: "notice", hidden: true });
  let duration = 0;
  let stopAt = Infinity;
  /** The saved selection, once it has loaded. */
  let stored: { start: number; end: number } | undefined;

  const describe = () => {
    const args = { kept: figures((end.value - start.value) / 1000), all: figures(duration / 1000) };
    timeline.select(start.value, end.value);
    say(summary, end.value > start.value ? "trim.summary" : "trim.order", args);
  };
  const seek = (time: number) => {
    video.pause();
    video.currentTime = time / 1000;
    describe();
  };
  const start: Handle = new Handle("start", video, () => seek(start.value));
  const end: Handle = new Handle("end", video, () => seek(end.value - 100)); // the last frame that is kept
  const timeline = new Timeline(video, start.slider, end.slider);
  const play = (from: number) => {
    video.currentTime = from / 1000;
    stopAt = end.value / 1000;
    video.play().catch(ignoreFailure); // the error event reports it
  };
  playStart.addEventListener("click", () => play(start.value));
  playEnd.addEventListener("click", () => play(Math.max(start.value, end.value - lead * 1000)));
  video.addEventListener("timeupdate", () => {
    if (video.currentTime < stopAt - 0.1) return;
    stopAt = Infinity;
    seek(end.value - 100);
  });
  video.addEventListener("error", () => (unplayable.hidden = false));
  all.addEventListener("click", () => {
    [start.value, end.value] = [0, duration];
    seek(0);
  });

  const fill = (trim: Trim) => {
    duration = trim.duration;
    timeline.load(duration, trim.hasVideo ? originalUrl(uuid) : undefined);
    start.reset(trim.starts, trim.start, duration);
    end.reset(trim.ends, trim.end, duration);
    stored = { start: start.value, end: end.value };
    video.classList.toggle("audio", !trim.hasVideo);
    thumbnail.row.hidden = !trim.hasVideo;
    thumbnail.input.checked = !trim.uploadedThumbnail;
    describe();
  };
  root.append(
    ...(player ? [] : [video]),
    unplayable,
    timeline.root,
    el("div", { class: "trim-times" }, start.root, end.root),
    summary,
    el("div", { class: "form-actions" }, playStart, playEnd, all),
    thumbnail.row,
    worded("p", "trim.copies", { class: "hint" }),
  );
  void showFilled(root, async () => {
    const trim = await getTrim(uuid);
    fill(trim);
    if (video.played.length > 0 && !video.error) return; // the user may have found the place to cut
    video.src = originalUrl(uuid);
    seek(trim.start);
  });
  return {
    hasChanges: () =>
      !!stored && (start.value !== stored.start || end.value !== stored.end || start.isTyped || end.isTyped),
    restoresMedia: () => !!stored && (start.value < stored.start || end.value > stored.end),
    prepare: async () => {
      for (const { text } of [start, end])
        if (parseTime(text.value) === undefined) throw new Mistake(text, "trim.time");
      if (start.isPastEnd) throw new Mistake(start.text, "trim.order");
      if (end.value <= start.value) throw new Mistake(end.text, "trim.order");
      const change = { start: start.value, end: end.value, keepThumbnail: !thumbnail.input.checked };
      return async () => {
        const trim = await putTrim(uuid, change);
        fill(trim);
        seek(trim.start);
        await saved(trim);
      };
    },
  };
}
