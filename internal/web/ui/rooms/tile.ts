// One room on the monitor: its picture, audio level, status and audience.

import { call, failed, path } from "../api/call.ts";
import { release } from "../api/events.ts";
import type { Video } from "../api/videos.ts";
import { button, outcome } from "../buttons.ts";
import { el } from "../dom.ts";
import { count, hush, type Key, label, t } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import { brief, type Statuses } from "../studio/brief.ts";
import { LevelMeter } from "../studio/level.ts";
import { previewPlayer } from "../studio/preview-player.ts";
import { toneOf } from "../studio/status.ts";
import { text } from "../studio/text.ts";
import "../words/crew.ts";
import "../words/event.ts";
import "../words/player.ts";
import "../words/room.ts";
import { TalkBar } from "./talkbar.ts";

type Status = Statuses[string];

/** The texts of the phases that `brief` leaves out. */
const phases: Partial<Record<Status["phase"], Key>> = {
  offline: "monitor.offline",
  starting: "room.status.silent",
  live: "state.live",
  schedule: "state.live",
  pausing: "room.status.pausing",
};

export class Tile {
  readonly root: HTMLElement;
  /** The stream has had a source since the page was opened. */
  wasActive = false;
  /** The stream was deleted, or the user has left its crew. */
  gone = false;
  private readonly video = el("video", { playsinline: true, preload: "auto", "aria-hidden": "true" });
  private readonly cover = text("p", "monitor.blank", { class: "monitor-cover" });
  private readonly name = el("a");
  private readonly viewers = el("span", { class: "monitor-viewers" });
  private readonly status = el("span", { class: "monitor-status" });
  private readonly statusName = el("span", { class: "unseen" });
  private readonly level = el("div", { class: "level", hidden: true });
  private readonly listen = text("button", "monitor.listen", { type: "button", class: "button slim" });
  private readonly result = outcome();
  private readonly goLive = button("event.goLive", "slim on-air go-live", this.result, async () => {
    await release(this.uuid, true);
    this.name.focus(); // the button is about to be hidden
  });
  private readonly start = el("div", { class: "monitor-start", hidden: true }, this.result, this.goLive);
  private readonly talks: TalkBar;
  private player: Player | undefined;
  private meter: LevelMeter | undefined;
  private phase: Status["phase"] | "ended" | "unknown" = "offline";

  constructor(
    private readonly uuid: string,
    listenTo: (tile: Tile | undefined) => void,
  ) {
    this.talks = new TalkBar(uuid, () => this.name.focus());
    this.name.href = path`/studio/${uuid}`;
    this.setAudible(false);
    this.listen.addEventListener("click", () => listenTo(this.video.muted ? this : undefined));
    const status = el("p", { role: "status" }, this.statusName, this.status);
    this.root = el(
      "li",
      { class: "monitor-room" },
      el("div", { class: "monitor-title" }, el("h2", {}, this.name), this.viewers),
      el("div", { class: "monitor-screen" }, this.video, this.cover, status, this.start),
      this.level,
      this.talks.root,
    );
  }

  setAudible(audible: boolean): void {
    this.video.muted = !audible;
    this.listen.setAttribute("aria-pressed", String(audible));
  }

  show(stream: Video, known: Status | undefined): void {
    const missing: Status = stream.interrupted
      ? { phase: "interrupted", level: "error" }
      : { phase: "offline", level: "idle" };
    const status = known ?? missing;
    this.gone = false;
    if (this.name.textContent !== stream.name) {
      this.name.textContent = stream.name;
      this.statusName.textContent = `${stream.name}: `;
      label(this.listen, "monitor.listen.to", { name: stream.name });
    }
    count(this.viewers, "viewers", stream.viewers ?? 0);
    void this.talks.refresh(stream.name);
    const key = phases[status.phase];
    this.root.classList.toggle("on-air", key === "state.live");
    this.setStatus(toneOf(status), [key && t(key), brief(status, stream.name)].filter(Boolean).join(" · "));
    this.start.hidden = status.phase !== "rehearsal";
    this.goLive.setAttribute("aria-label", `${t("event.goLive")}: ${stream.name}`);
    if (status.phase !== this.phase) this.setPlaying(status.phase !== "offline");
    this.phase = status.phase;
  }

  /** Shows a stream that is no longer in the user's list. */
  async showEnded(): Promise<void> {
    if (this.phase !== "ended") {
      await call("GET", path`/api/v1/shoal/studio/${this.uuid}/reopen`).catch((error: unknown) => {
        this.gone = failed(error, 403) || failed(error, 404);
        if (!this.gone) throw error;
      });
      this.phase = "ended";
      this.setPlaying(false);
    }
    this.start.hidden = true;
    hush(this.viewers);
    this.setStatus("warning", t("state.ended"));
  }

  showUnknown(): void {
    this.phase = "unknown";
    this.start.hidden = true;
    hush(this.viewers);
    this.setStatus("error", t("monitor.unknown"));
  }

  private setStatus(level: Status["level"], words: string): void {
    this.root.setAttribute("data-level", level);
    if (this.status.textContent !== words) this.status.textContent = words; // a change is announced
  }

  private setPlaying(playing: boolean): void {
    if (playing) {
      this.player ??= this.startPlayer();
      void this.player.play();
    } else this.player?.pause();
    this.player?.knock();
  }

  private startPlayer(): Player {
    this.wasActive = true;
    const player = previewPlayer(this.video, this.uuid);
    player.tiled = true;
    player.onChange(() => {
      this.showMedia(player.phase === "playing" && !this.video.paused && !player.replaying);
      const smallest = player.quality.heights().at(-1);
      if (smallest && !player.quality.height && player.live?.heights?.length) player.quality.choose(smallest);
    });
    return player;
  }

  /** Without playback, the last frame would look like a working room, and the meter like a silent one. */
  private showMedia(moving: boolean): void {
    this.cover.hidden = moving;
    this.level.hidden = !moving;
    if (moving && !this.meter) {
      this.meter = new LevelMeter(this.level, this.video, `level-${this.uuid}`);
      this.level.append(this.listen);
    }
    if (this.meter) this.meter.enabled = moving;
  }
}
