// The studio's monitor: the preview with its level meter, or the steps to go live.
import type { Studio } from "../api/studio.ts";
import { find } from "../dom.ts";
import { say } from "../i18n.ts";
import type { Preview } from "./preview.ts";
import { isOpen, isRejected } from "./status.ts";

export class Monitor {
  private preview: Promise<Preview> | undefined;

  constructor(private readonly ref: string) {}

  show(s: Studio, active: boolean, radio: boolean): void {
    const rehearsal = s.rehearsalRunning === true;
    // The player would promise that playback resumes by itself.
    const shown = active && !isRejected(s);
    find("#preview-none").hidden = shown || radio;
    find("#player").hidden = !shown;
    find("#level").hidden = !shown;
    find("#preview-private").hidden = !(shown && rehearsal);
    find("#preview").classList.toggle("rehearsal", rehearsal);
    find("#checklist").hidden = isOpen(s);
    find("#tiles").hidden = !active;
    find("#step-check").hidden = !s.rehearsing;
    say(find("#step-live"), s.rehearsing ? "room.step.live.hint" : "room.step.live.auto");
    if (shown)
      this.preview ??= import("./preview.ts").then((m) => new m.Preview(find("#player"), find("#level"), this.ref));
    void this.preview?.then((p) => p.show(s, shown));
  }
}
