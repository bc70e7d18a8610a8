// The edit page's player. It plays the part that viewers see, or the whole original while Trim is open.
import { getTrim, originalUrl, type Trim } from "../api/sharing.ts";
import { picture } from "../card-picture.ts";
import { el, find } from "../dom.ts";
import { figures } from "../duration.ts";
import { label, say } from "../i18n.ts";
import { panelState } from "../parts/panel.ts";
import { trackUnsaved } from "../parts/unsaved.ts";
import type { TrimPart } from "./part.ts";
import { fillTrimEditor } from "./trim.ts";

export class Preview {
  private readonly screen = find("#editor-screen");
  private readonly panel = find<HTMLDetailsElement>("#trim-editor");
  private readonly state = panelState("#trim-editor");
  private readonly editor = find("#trim-place");
  private video: HTMLVideoElement | undefined;
  private poster = "";
  private trim: Trim | undefined;
  /** The editor, once Trim has been opened. */
  part: TrimPart | undefined;

  constructor(private readonly uuid: string) {
    trackUnsaved({ element: this.editor, hasChanges: () => this.part?.hasChanges() ?? false });
    this.panel.addEventListener("toggle", () => this.showEditor());
  }

  showThumbnail(card: Parameters<typeof picture>[0]): void {
    this.poster = card.poster ?? "";
    if (this.video) this.video.poster = this.poster;
    else this.screen.replaceChildren(picture(card));
  }

  /** Shows the player. */
  load(): void {
    // Editing a title should not make a small server assemble a long recording.
    const video = el("video", { id: "trim-video", controls: true, playsinline: true, preload: "none" });
    video.poster = this.poster;
    video.src = originalUrl(this.uuid);
    label(video, "trim.preview");
    for (const type of ["play", "timeupdate"]) video.addEventListener(type, () => this.skipHiddenParts(video));
    this.video = video;
    this.screen.replaceChildren(video);
    this.editor.replaceChildren();
    this.part = undefined;
    this.panel.hidden = false;
    this.showEditor();
    getTrim(this.uuid).then(
      (trim) => this.showState(trim),
      () => say(this.state, "video.trim.open"), // the editor reports the error
    );
  }

  private skipHiddenParts(video: HTMLVideoElement): void {
    if (!this.trim || this.panel.open || video.paused) return;
    const position = Math.ceil(video.currentTime * 1000);
    const isPastEnd = position > this.trim.end;
    if (isPastEnd) video.pause();
    if (isPastEnd || position < this.trim.start) video.currentTime = this.trim.start / 1000;
  }

  private showEditor(): void {
    if (!this.video || !this.panel.open || this.editor.firstChild) return;
    const root = el("div", { id: "trim-form", class: "form" });
    this.editor.append(root);
    const show = (trim: Trim) => this.showState(trim);
    this.part = fillTrimEditor(root, this.uuid, async (trim) => show(trim), this.video, show);
  }

  private showState(trim: Trim): void {
    this.trim = trim;
    const isWhole = trim.start <= (trim.starts[0] ?? 0) && trim.end >= (trim.ends.at(-1) ?? trim.duration);
    const times = { start: figures(trim.start / 1000), end: figures(trim.end / 1000) };
    say(this.state, isWhole ? "trim.state.whole" : "trim.state.part", times);
  }
}
