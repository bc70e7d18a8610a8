// One page of tracks, and the selection, which can span pages.
import { ignoreFailure } from "../api/call.ts";
import { audioUrl, type Track } from "../api/tracks.ts";
import { el, find } from "../dom.ts";
import { figures } from "../duration.ts";
import { showFailure } from "../failure.ts";
import { label, say } from "../i18n.ts";
import { icon, setIcon } from "../icons.ts";
import { libraryCover } from "../radio/cover.ts";
import "../words/library.ts";

const nameOf = ({ artist, title }: Track) => (artist ? `${artist} - ${title}` : title);

export class TrackTable {
  /** Track IDs, in the order of their selection. */
  readonly selected = new Set<number>();
  tracks: Track[] = [];
  private readonly body = find("#tracks tbody");
  private readonly pageBox = find<HTMLInputElement>("#select-page");
  private readonly audio = find<HTMLAudioElement>("#track-preview");
  private previewed: number | undefined;
  /** The row from which a click with Shift extends the selection. */
  private anchor = 0;

  constructor(private readonly on: { select(): void; edit(track: Track): void }) {
    this.pageBox.addEventListener("change", () => this.selectRows(0, this.tracks.length, this.pageBox.checked));
    for (const event of ["play", "pause", "emptied"]) this.audio.addEventListener(event, () => this.showPlaying());
    this.audio.addEventListener("error", () => {
      this.audio.pause();
      this.previewed = undefined; // the next attempt gets a new token
      say(find("#failure"), "library.preview.failed");
      find("#failure").hidden = false;
    });
  }

  show(tracks: Track[]): void {
    if (JSON.stringify(tracks) !== JSON.stringify(this.tracks)) {
      const focused = this.body.querySelector(":focus")?.id;
      this.tracks = tracks;
      this.anchor = 0;
      this.body.replaceChildren(...tracks.map((track, index) => this.row(track, index)));
      if (focused) document.getElementById(focused)?.focus();
    }
    find("#tracks").hidden = tracks.length === 0;
    this.showPlaying();
    this.showSelection();
  }

  select(ids: number[]): void {
    this.selected.clear();
    for (const id of ids) this.selected.add(id);
    this.showSelection();
  }

  private selectRows(from: number, to: number, checked: boolean): void {
    for (const { id } of this.tracks.slice(from, to + 1)) {
      if (checked) this.selected.add(id);
      else this.selected.delete(id);
    }
    this.showSelection();
  }

  private showSelection(): void {
    for (const { id } of this.tracks) find<HTMLInputElement>(`#select-${id}`).checked = this.selected.has(id);
    const checked = this.tracks.filter(({ id }) => this.selected.has(id)).length;
    this.pageBox.checked = checked > 0 && checked === this.tracks.length;
    this.pageBox.indeterminate = checked > 0 && !this.pageBox.checked;
    this.on.select();
  }

  private row(track: Track, index: number): HTMLElement {
    const args = { name: nameOf(track) };
    const box = el("input", { type: "checkbox", id: `select-${track.id}` });
    label(box, "library.select.track", args);
    box.addEventListener("click", (event) => {
      const from = event.shiftKey ? this.anchor : index;
      this.selectRows(Math.min(from, index), Math.max(from, index), box.checked);
      this.anchor = index;
    });
    const play = el("button", { type: "button", id: `play-${track.id}` }, icon("play"));
    label(play, "library.preview", args);
    play.addEventListener("click", () => this.preview(track).catch((error) => showFailure(find("#failure"), error)));
    const edit = el("button", { type: "button", id: `edit-${track.id}` }, icon("sliders"));
    label(edit, "library.edit.track", args);
    edit.addEventListener("click", () => this.on.edit(track));
    const cell = (text: string, below?: Node) => el("td", { title: text }, el("bdi", {}, text), below);
    const title = cell(track.title, el("small", {}, [track.artist, track.album].filter(Boolean).join(" · ")));
    title.prepend(libraryCover(track.uuid, track.cover));
    return el(
      "tr",
      {},
      el("td", {}, el("label", { class: "check" }, box)),
      cell(track.artist),
      title,
      cell(track.album),
      el("td", {}, figures(Math.round(track.duration))),
      el("td", {}, play, edit),
    );
  }

  private async preview(track: Track): Promise<void> {
    if (this.previewed !== track.id) {
      this.audio.src = await audioUrl(track);
      this.previewed = track.id;
      this.audio.hidden = false;
      label(this.audio, "library.preview", { name: nameOf(track) });
    } else if (!this.audio.paused) {
      return this.audio.pause();
    }
    await this.audio.play().catch(ignoreFailure); // the error event reports a failure
  }

  private showPlaying(): void {
    for (const { id } of this.tracks) {
      const button = find(`#play-${id}`);
      const playing = id === this.previewed && !this.audio.paused;
      button.setAttribute("aria-pressed", String(playing));
      setIcon(find<SVGElement>("svg", button), playing ? "pause" : "play");
    }
  }
}
