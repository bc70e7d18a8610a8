// The studio's view after a broadcast: duration, audience, problems, and the replay or the room's talks.
import { fallBackTo } from "../api/call.ts";
import type { Live } from "../api/lives.ts";
import type { Studio } from "../api/studio.ts";
import { copyField } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { figures } from "../duration.ts";
import { reportOutage } from "../failure-notice.ts";
import { number } from "../i18n.ts";
import { Outcome } from "./outcome.ts";
import { isFromBrowser, isOpen } from "./status.ts";
import { text } from "./text.ts";

/** The audience is stored a moment after the end, so it is loaded again after these delays, in ms. */
const audienceDelays = [0, 3000, 12_000];

export class Summary {
  /** The video whose audience and editor are shown. */
  private loaded = "";
  private latest: Studio | undefined;
  private readonly outcome = new Outcome();

  /** Follows every poll, because the last broadcast's figures may be gone by the time they are shown. */
  show(s: Studio, shown: boolean): void {
    const { session } = s;
    this.outcome.streamName = s.live.name;
    if (s.encoder) this.outcome.fromBrowser = isFromBrowser(s);
    // Between broadcasts, the session may be a rehearsal's.
    if (session && (isOpen(s) || (s.state === "ended" && !s.rehearsalRunning))) {
      find("#summary-duration").textContent = figures(session.seconds);
    }
    this.latest = shown ? s : undefined;
    if (shown) void this.showEnded(s);
    else this.reset();
  }

  private async showEnded(s: Studio): Promise<void> {
    const { uuid, nextRef } = s.live;
    const isRoom = s.permanent && (await showTalks(uuid, nextRef).catch(reportOutage)) === true;
    if (s !== this.latest) return;
    find("#summary").classList.toggle("has-talks", isRoom);
    if (!isRoom) {
      this.draw(uuid, s.state === "replay" ? uuid : nextRef, s.saveReplay);
      return;
    }
    const version = `talks up to ${nextRef}`;
    if (version === this.loaded) return;
    this.reset();
    this.loaded = version;
    this.outcome.follow(uuid);
    find("#trim").hidden = true;
  }

  showReplay(replay: Live): void {
    this.outcome.streamName = replay.name;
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
      import("../replay/trim.ts").then((m) => m.showTrim(find("#trim-place"), replay, async () => {}), reportOutage);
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
    } catch (error) {
      reportOutage(error);
    }
  }
}

/** Lists a room's talks. Resolves to false if the last broadcast had no program. */
async function showTalks(room: string, lastReplay: string | undefined): Promise<boolean> {
  const { showAired } = await import("../afterwards/room.ts");
  const talks = await showAired(find("#summary-talks"), room, `ended with ${lastReplay}`);
  return talks.some((talk) => !lastReplay || talk.replays.some((replay) => replay.uuid === lastReplay));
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
    .catch(fallBackTo(watch.href))
    .then((url) => place.append(copyField("room.replay.link", url)));
  return [place, el("div", { class: "form-actions" }, watch, edit)];
}
