// Keeps the studio's Share tab and the step "Share the link" up to date.
import type { Studio } from "../api/studio.ts";
import { copyButton } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { say } from "../i18n.ts";
import type { SharePanel } from "../sharing/panel.ts";
import { text } from "./text.ts";

function showStep(url: string, poster: string): void {
  refill(find("#step-link"), [url, poster], () => [
    el("code", {}, url),
    copyButton(() => url, "copy.link"),
    // Leaving the page would cut off a stream that it sends.
    text("a", "room.step.poster", { class: "button", href: poster, target: "_blank" }),
  ]);
}

export class Sharing {
  private panel: Promise<SharePanel> | undefined;
  private privacy: number | undefined;

  /** The links depend on the stream's privacy. */
  show({ live }: Studio): void {
    if (this.panel && live.privacy === this.privacy) return;
    this.privacy = live.privacy;
    this.panel ??= import("../sharing/panel.ts").then((m) => new m.SharePanel(live.uuid, showStep));
    this.refresh();
  }

  refresh(): void {
    this.panel?.then((panel) => panel.refresh()).catch(() => say(find("#code-hint"), "failure.offline"));
  }
}
