// The start or the end of a selection: a handle on the timeline, a text field and a button. They all
// snap to the cut points. Times are in ms.
import { button, worded } from "../controls.ts";
import { el } from "../dom.ts";
import { figures } from "../duration.ts";
import { label } from "../i18n.ts";
import { pointToward } from "../timeline/pieces.ts";
import "../words/trim.ts";
import { type Edge, inward, nearest, parseTime } from "./times.ts";

export class Handle {
  readonly root: HTMLElement;
  readonly text: HTMLInputElement;
  readonly slider: HTMLInputElement;
  private points: number[] = [];
  private index = 0;

  /** @param onMove is called after the user has moved the handle */
  constructor(
    id: string,
    edge: Edge,
    video: HTMLVideoElement,
    private readonly onMove: () => void,
  ) {
    this.text = el("input", { id, class: "trim-time", autocomplete: "off" });
    this.slider = el("input", { id: `${id}-slider`, type: "range", min: "0" });
    label(this.slider, `trim.${edge}`);
    const here = button(`trim.${edge}.here`, `${id}-here`);
    this.slider.addEventListener("input", () => {
      // An arrow key moves the slider by 1 ms, which stands for one cut point.
      const by = this.slider.valueAsNumber - Math.round(this.value);
      this.move(Math.abs(by) === 1 ? (this.points[this.index + by] ?? this.value) : this.slider.valueAsNumber);
    });
    this.text.addEventListener("change", () => {
      const typed = parseTime(this.text.value);
      if (typed !== undefined && (edge === "end" || !this.isPastEnd)) this.move(typed); // saving reports the rest
    });
    here.addEventListener("click", () => this.move(inward(this.points, video.currentTime * 1000, edge)));
    this.root = el(
      "div",
      { class: "form-row trim-row" },
      worded("label", `trim.${edge}`, { for: id }),
      this.text,
      here,
    );
  }

  reset(points: number[], value: number, duration: number): void {
    this.points = points;
    this.slider.max = String(Math.max(duration, points.at(-1) ?? 0));
    this.value = value;
  }

  /** Moves the handle by about so many ms, and at least to the next cut point. */
  step(by: number): void {
    this.move(pointToward(this.points, this.value, this.value + by) ?? this.value);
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

  private move(time: number): void {
    this.value = time;
    this.onMove();
  }
}
