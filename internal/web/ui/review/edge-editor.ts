// A player that shows one edge of a recording at a time, and lets a person move it. It needs no
// login and stores nothing.
import type { Trim } from "../api/sharing.ts";
import { button, worded } from "../controls.ts";
import { el } from "../dom.ts";
import { type Key, label, say } from "../i18n.ts";
import { Selection } from "../replay/selection.ts";
import type { Edge } from "../replay/times.ts";
import "../words/review.ts";

const edges: Edge[] = ["start", "end"];

/** In ms. A step of 1 reaches the next cut point. */
const steps: [id: string, Key, number][] = [
  ["minute-earlier", "review.step.minuteEarlier", -60_000],
  ["seconds-earlier", "review.step.secondsEarlier", -10_000],
  ["earlier", "review.step.earlier", -1],
  ["later", "review.step.later", 1],
  ["seconds-later", "review.step.secondsLater", 10_000],
  ["minute-later", "review.step.minuteLater", 60_000],
];

export class EdgeEditor {
  readonly root: HTMLElement;
  private readonly video = el("video", { id: "look-video", class: "trim-video", controls: true, playsinline: true });
  private readonly selection = new Selection("look", this.video, (edge) => this.showMoved(edge));
  private readonly excluded = worded("p", "review.excluded", { id: "look-excluded", hidden: true });
  private readonly unplayable = worded("p", "review.unplayable", { class: "notice", role: "alert", hidden: true });
  private readonly playButton = button("trim.play.start", "look-play");
  private readonly switches = edges.map((edge) => ({ edge, node: button(`trim.${edge}`, `look-at-${edge}`) }));
  private readonly seen = new Set<Edge>();
  private edge: Edge = "start";

  /**
   * @param url of the untrimmed recording
   * @param onSeen is called after the player has shown an edge
   */
  constructor(
    private readonly trim: Trim,
    url: string,
    onSeen: () => void,
  ) {
    const { video, selection } = this;
    label(video, "trim.preview");
    video.src = url;
    video.addEventListener("error", () => (this.unplayable.hidden = false));
    for (const type of ["timeupdate", "seeking"])
      video.addEventListener(type, () => (this.excluded.hidden = selection.hasPlayhead));
    video.addEventListener("seeked", () => {
      this.seen.add(this.edge);
      onSeen();
    });
    for (const { edge, node } of this.switches) node.addEventListener("click", () => this.play(edge));
    this.playButton.addEventListener("click", () => this.play(this.edge));
    const switches = el("div", { class: "look-switch", role: "group" }, ...this.switches.map(({ node }) => node));
    label(switches, "review.edge");
    this.root = el(
      "div",
      { class: "form look" },
      el("div", { class: "look-screen" }, video, this.excluded),
      this.unplayable,
      selection.timeline.root,
      this.createSteps(),
      el("div", { class: "look-row" }, switches, this.playButton, selection.start.root, selection.end.root),
      selection.summary,
    );
    selection.load(trim, url);
  }

  /** Turns the controls to an edge, and plays it. */
  play(edge: Edge): void {
    this.turnTo(edge);
    this.selection.play(edge);
  }

  pause(): void {
    this.video.pause();
  }

  hasShown(edge: Edge): boolean {
    return this.seen.has(edge);
  }

  /** Returns the edges that were moved, in ms into the untrimmed recording. Throws a Mistake. */
  moved(): { start?: number; end?: number } {
    const { start, end } = this.selection;
    // The field with the mistake must be visible.
    if (start.isTyped || end.isTyped) this.turnTo(start.isTyped ? "start" : "end");
    this.selection.check();
    return {
      ...(start.value !== this.trim.start && { start: start.value }),
      ...(end.value !== this.trim.end && { end: end.value }),
    };
  }

  get hasChanges(): boolean {
    return edges.some((edge) => this.selection[edge].value !== this.trim[edge]);
  }

  private showMoved(edge: Edge): void {
    this.turnTo(edge);
    if (!this.trim.hasVideo) this.selection.play(edge); // there is no frame to judge by
  }

  private turnTo(edge: Edge): void {
    this.edge = edge;
    for (const other of this.switches) {
      other.node.setAttribute("aria-pressed", String(other.edge === edge));
      this.selection[other.edge].root.hidden = other.edge !== edge;
    }
    say(this.playButton, `trim.play.${edge}`);
  }

  private createSteps(): HTMLElement {
    const buttons = steps.map(([id, key, by]) => {
      const node = button(key, `look-${id}`);
      node.addEventListener("click", () => this.selection[this.edge].step(by));
      return node;
    });
    const group = el("div", { class: "look-steps", role: "group" }, ...buttons);
    label(group, "review.steps");
    return group;
  }
}
