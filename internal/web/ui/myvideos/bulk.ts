// The selection in My videos, and the buttons that act on it.
import type { Video } from "../api/videos.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { type Key, number, say } from "../i18n.ts";
import { text } from "../studio/text.ts";

export class BulkActions {
  private readonly selected = new Map<string, Video>();
  private readonly selectAll = find<HTMLInputElement>("#select-all");
  private generation = 0;

  /** @param matching loads the videos that match the filters, on all pages */
  constructor(matching: () => Promise<Video[]>) {
    this.selectAll.addEventListener("change", async () => {
      if (!this.selectAll.checked) return this.clear();
      const generation = this.generation;
      const videos = await matching().catch((error) => showFailure(find("#failure"), error));
      if (generation !== this.generation) return;
      for (const video of videos ?? []) this.selected.set(video.uuid, video);
      this.draw(this.selected.size > 0);
    });
  }

  /** Adds a button that appears while videos are selected. */
  add(key: Key, id: string, run: (videos: Video[]) => unknown): HTMLButtonElement {
    const button = text("button", key, { id, type: "button", class: "button slim" });
    button.addEventListener("click", () => run([...this.selected.values()]));
    find("#bulk-actions").append(button);
    return button;
  }

  /** Returns a row's checkbox. A stream has none, so that deleting everything cannot end a broadcast. */
  checkbox(video: Video): HTMLElement {
    if (video.isLive) return el("span", { hidden: true });
    const checked = this.selected.has(video.uuid);
    const box = el("input", { type: "checkbox", value: video.uuid, "aria-label": video.name, checked });
    box.addEventListener("change", () => {
      if (box.checked) this.selected.set(video.uuid, video);
      else this.selected.delete(video.uuid);
      this.draw(false);
    });
    return el("label", { class: "check row-check" }, box);
  }

  clear(): void {
    this.generation++;
    this.selected.clear();
    this.draw(false);
  }

  private draw(all: boolean): void {
    const count = this.selected.size;
    this.selectAll.checked = all;
    this.selectAll.indeterminate = count > 0 && !all;
    for (const box of document.querySelectorAll<HTMLInputElement>(".row-check input")) {
      box.checked = this.selected.has(box.value);
    }
    say(find("#bulk-count"), "after.selected", { n: number(count) });
    find("#bulk-count").hidden = count === 0;
    find("#bulk-actions").hidden = count === 0;
    find("#download-all").hidden = count > 0;
  }
}
