// The scales around a chart. Screen readers get the chart's summary or table instead.
import { el, refill } from "./dom.ts";

export class Axes {
  readonly root: HTMLElement;
  private readonly values = el("div", { class: "chart-values", "aria-hidden": "true" });
  private readonly times = el("div", { class: "chart-times", "aria-hidden": "true" });

  constructor(plot: Element) {
    this.root = el("div", { class: "chart-field" }, this.values, plot, this.times);
  }

  /** Labels the top and the middle of the plot, and spreads the times along its width. */
  show(top: string, middle: string, times: string[] = []): void {
    showLabels(this.values, [top, middle, "0"]);
    showLabels(this.times, times);
  }
}

function showLabels(axis: HTMLElement, labels: string[]): void {
  refill(axis, labels, () => labels.map((label) => el("span", {}, label)));
}
