// Stage is all that a viewer sees of a Player: picture, words over it, controls, and the panel of figures.
import { el, refill, svg } from "../../dom.ts";
import { icon } from "../../icons.ts";
import { picture } from "../../card-picture.ts";
import { hush, label, say, time } from "../../i18n.ts";
import { sharingQuestion } from "../../mesh/question.ts";
import { sharingSwitch } from "../../mesh/switch.ts";
import { isOnBreak } from "../../rooms/state.ts";
import { Concealer } from "./conceal.ts";
import { Controls } from "./controls.ts";
import { Panel } from "./panel.ts";
import type { Player } from "../player.ts";
import { statusOf } from "./status.ts";
import type { Subtitles } from "./subtitles.ts";

/** The controls hide after the pointer has rested for so many ms over moving pictures. */
const rest = 2800;

export class Stage {
  readonly root: HTMLElement;
  /** Covers the video below the status and controls, also in full screen. Clicks pass through it. */
  readonly overlay = el("div", { class: "player-overlay" });
  private readonly status = el("p", { class: "status-title" });
  private readonly more = el("p", { class: "status-more" });
  private readonly statusBox = el("div", { class: "status", role: "status" }, el("span", { class: "spinner", "aria-hidden": "true" }), this.status, this.more);
  private readonly notice = el("p", { class: "uplink-notice", role: "status" });
  private readonly backdrop = el("div", { class: "backdrop", "aria-hidden": "true" });
  private readonly begin = el("button", { type: "button", class: "begin" }, icon("play"));
  private readonly sound = el("button", { type: "button", class: "sound-on" }, icon("silent"));
  private readonly audioCard = el("div", { class: "audio-card", "aria-hidden": "true" }, wave());
  private readonly controls: Controls;
  private readonly panel: Panel;
  private readonly concealer: Concealer;
  private countdown: Promise<void> | undefined;
  private restTimer: ReturnType<typeof setTimeout> | undefined;

  constructor(
    root: HTMLElement,
    private readonly player: Player,
  ) {
    this.root = root;
    this.panel = new Panel(player);
    this.concealer = new Concealer(player);
    this.controls = new Controls(player, root, this.panel);
    root.classList.add("player");
    root.setAttribute("role", "region");
    label(root, "player.label");
    label(this.begin, "player.play");
    const words = el("span");
    say(words, "player.tap");
    this.sound.append(words);
    const question = sharingQuestion(player, () => this.controls.focus());
    root.append(player.video, this.backdrop, this.audioCard, this.overlay, this.statusBox, this.notice, this.begin, this.sound, sharingSwitch(player), question, this.panel.root, this.controls.root);

    this.begin.addEventListener("click", () => void player.play());
    this.sound.addEventListener("click", () => {
      player.sound.setMuted(false);
      this.controls.focus();
    });
    player.video.addEventListener("click", () => this.tapped());
    player.video.addEventListener("dblclick", () => this.controls.fullscreen());
    for (const type of ["pointermove", "pointerdown", "keydown", "focusin"]) root.addEventListener(type, () => this.awake());
    root.addEventListener("pointerleave", () => this.asleep());
    player.onChange(() => this.show());
    const stop = player.onChange(() => {
      if (!player.live?.plugins) return;
      stop();
      import("../../plugins/host.ts").then((host) => host.runPlugins(player, this.overlay), console.error);
    });
    for (const type of ["loadeddata", "seeked", "canplay", "enterpictureinpicture"]) player.video.addEventListener(type, () => this.show());
    player.video.addEventListener("timeupdate", () => {
      if (this.concealer.isActive) this.show();
    });
    this.show();
    this.awake();
  }

  get subtitles(): Subtitles {
    return this.controls.subtitles;
  }

  private show(): void {
    const { player, root } = this;
    const { video, phase } = player;
    this.concealer.update();
    const concealed = this.concealer.isActive;
    // A paused player never runs out of media, but shows the break too.
    const showsBreak = concealed && isOnBreak(player.live) && (phase === "playing" || phase === "buffering");
    const status = statusOf(showsBreak ? "interrupted" : phase, player.live);
    const offered = phase === "offered";
    const stopped = offered || (video.paused && !showsBreak && (phase === "playing" || phase === "connecting" || phase === "buffering"));
    root.dataset["phase"] = phase;
    root.classList.toggle("paused", video.paused);
    root.classList.toggle("pictured", video.readyState >= HTMLMediaElement.HAVE_CURRENT_DATA && !player.audioOnly);
    root.classList.toggle("listening", player.audioOnly && phase === "playing");
    root.classList.toggle("concealed", concealed);
    root.classList.toggle("busy", status?.busy ?? false);

    const choosing = player.lineSharing.question() === "full"; // the question says that the server is full
    const spoken = status && (!stopped || offered) && !choosing;
    this.statusBox.classList.toggle("quiet", !spoken);
    const start = player.scheduledAt;
    if (start) {
      say(this.status, "card.starts", { time: time(start) });
      hush(this.more);
      this.countdown ??= import("./countdown.ts").then((m) => m.showCountdown(player, this.statusBox)).catch(() => undefined);
    } else if (spoken) {
      say(this.status, status.title);
      const message = (showsBreak || phase === "interrupted") && player.live?.breakMessage;
      if (message) say(this.more, "player.break.message", { message });
      else if (status.more) say(this.more, status.more);
      else hush(this.more);
    } else {
      hush(this.status);
      hush(this.more);
    }
    const { notice } = player.uplink;
    this.notice.classList.toggle("lasting", !player.uplink.hasVideo);
    if (notice) say(this.notice, notice);
    else hush(this.notice);
    this.begin.hidden = !stopped;
    this.sound.hidden = !(player.sound.silenced && video.muted && !video.paused && phase === "playing");
    // The poster would compete with the first frames, which replace it at once.
    const { live } = player;
    const covered = live?.state === "live" && live.videoCodec && !player.audioOnly && player.wanted && (phase === "connecting" || phase === "playing");
    if (live && !covered) refill(this.backdrop, [live.uuid, live.poster], () => [picture(live)]);
    root.classList.toggle("replaying", player.replaying);
    this.controls.show();
    if (stopped || phase !== "playing") this.awake();
  }

  /** A mouse plays and pauses by a click; a finger calls the controls, which it cannot hover. */
  private tapped(): void {
    if (matchMedia("(hover: none)").matches) this.awake();
    else if (this.player.phase === "offered" || this.player.phase === "playing" || !this.player.video.paused) this.player.toggle();
  }

  private awake(): void {
    this.root.classList.remove("resting");
    clearTimeout(this.restTimer);
    this.restTimer = setTimeout(() => this.asleep(), rest);
  }

  private asleep(): void {
    const busy = this.controls.root.matches(":has(:focus-visible, .player-menu:not([hidden])), :hover") || this.player.video.paused || this.player.phase !== "playing";
    this.root.classList.toggle("resting", !busy);
    if (busy) {
      clearTimeout(this.restTimer);
      this.restTimer = setTimeout(() => this.asleep(), rest);
    }
  }
}

/** Bars that swing while only sound plays. */
function wave(): SVGElement {
  const heights = [14, 30, 52, 36, 64, 44, 70, 40, 58, 28, 46, 22, 12];
  const bars = heights.map((h, i) => svg("rect", { x: String(i * 14), y: String(40 - h / 2), width: "6", height: String(h), rx: "3" }));
  return svg("svg", { viewBox: "0 0 174 80", class: "wave" }, ...bars);
}
