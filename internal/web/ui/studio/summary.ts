// The studio's view after a broadcast: duration, audience, problems, and the replay with its editor.
import type { Live } from "../api/lives.ts";
import type { Studio } from "../api/studio.ts";
import { copyField } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { figures } from "../duration.ts";
import { number } from "../i18n.ts";
import { Outcome } from "./outcome.ts";
import { isOpen } from "./status.ts";
import { text } from "./text.ts";

/** The audience is stored a moment after the end, so it is loaded again after these delays, in ms. */
const audienceDelays = [0, 3000, 12_000];

export class Summary {
  /** The video whose audience and editor are shown. */
  private loaded = "";
  private readonly outcome = new Outcome();

  /** Follows every poll, because the last broadcast's figures may be gone by the time they are shown. */
  show(s: Studio, shown: boolean): void {
    const { live, session } = s;
    // Between broadcasts, the session may be a rehearsal's.
    if (session && (isOpen(s) || (s.state === "ended" && !s.rehearsalRunning))) {
      find("#summary-duration").textContent = figures(session.seconds);
    }
    if (shown) this.draw(live.uuid, s.state === "replay" ? live.uuid : live.nextRef, s.saveReplay);
    else this.reset();
  }

  showReplay(replay: Live): void {
    find("#summary-duration").textContent = figures(replay.duration ?? 0);
    this.draw(replay.uuid, replay.uuid, true);
    document.addEventListener("shoal:language", () => this.draw(replay.uuid, replay.uuid, true));
  }

  private draw(stream: string, replay: string | undefined, saving: boolean): void {
    refill(find("#replay-link"), [replay, saving], () =>
      replay ? replayLinks(replay) : [text("p", saving ? "room.replay.wait" : "room.replay.none", { class: "hint" })],
    );
    find("#trim").hidden = !replay;
    const video = replay ?? stream;
    if (video === this.loaded && replay) return;
    if (video !== this.loaded) {
      this.outcome.follow(stream); // the replay may be only the last part of the broadcast
      for (const delay of audienceDelays) setTimeout(() => void this.loadAudience(video), delay);
    }
    this.loaded = video;
    find("#trim-place").replaceChildren();
    if (replay) {
      import("../replay/trim.ts").then((m) => m.showTrim(find("#trim-place"), replay, async () => {}), console.error);
    }
  }

  /** Forgets the last broadcast when the next one starts. */
  private reset(): void {
    if (!this.loaded) return;
    this.loaded = "";
    this.outcome.reset();
    find("#trim-place").replaceChildren();
    find("#audience").hidden = true;
    find("#summary-peak").textContent = "";
  }

  private async loadAudience(video: string): Promise<void> {
    if (video !== this.loaded) return;
    try {
      const { showAudience } = await import("../replay/audience.ts");
      find("#summary-peak").textContent = number(await showAudience(find("#audience"), video));
    } catch {
      // The rest of the summary works without it.
    }
  }
}

function replayLinks(uuid: string): Node[] {
  const id = encodeURIComponent(uuid);
  const watch = text("a", "next.link", { class: "button strong", href: `/w/${id}` });
  const edit = text("a", "room.replay.edit", { class: "button", href: `/my/videos/${id}` });
  const place = el("div");
  // The address for guests may differ from the one that the studio was opened with.
  void import("../sharing/links.ts")
    .then((m) => m.loadShareable(uuid))
    .then(({ origin, path }) => (origin ?? location.origin) + path)
    .catch(() => watch.href)
    .then((url) => place.append(copyField("room.replay.link", url)));
  return [place, el("div", { class: "form-actions" }, watch, edit)];
}
