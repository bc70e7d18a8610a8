// Keeps the watch page playing on a phone that is locked or left untouched.
import { el } from "../dom.ts";
import { say } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import type { Phase } from "../player/session/phase.ts";
import { isRadio } from "../radio/detect.ts";
import { KeepAlive } from "./keepalive.ts";
import { handleMediaKeys } from "./lockscreen.ts";
import { ScreenKeeper } from "./screen.ts";
import { setPressed } from "./toggle.ts";

/** The phases in which audio plays, or will start without a tap. */
const ongoing: Phase[] = ["connecting", "waiting", "playing", "buffering", "interrupted", "unreachable", "full"];

/** iOS pauses a video when the phone is locked, and may hide the page only afterwards. In ms. */
const lockDelay = 1000;

/** Adds the buttons at the start of parent. Computers need none of this, and may feed a hall's loudspeakers. */
export function offerPocket(player: Player, parent: HTMLElement): void {
  if (matchMedia("(pointer: coarse)").matches) parent.prepend(new Pocket(player).root);
}

class Pocket {
  private readonly keepAlive = new KeepAlive();
  private readonly screen = new ScreenKeeper();
  private readonly listenButton = el("button", { id: "listen-locked", type: "button", class: "button" });
  readonly root = el("div", { class: "pocket", hidden: true }, this.listenButton, this.screen.button);
  /** The viewer has chosen audio alone, which the stream does not offer yet. */
  private audioPending = false;
  /** The video is off only because the page is hidden. */
  private videoDropped = false;
  /** The phone has paused the audio, for a call or because the headphones were unplugged. */
  private interrupted = false;
  /** The browser has paused the muted video of a hidden page. It is needed again if the interpreter leaves. */
  private pausedMuted = false;
  private heardLanguage = false;

  constructor(private readonly player: Player) {
    const { video } = player;
    const update = () => this.update();
    say(this.listenButton, "player.screenOff");
    this.listenButton.addEventListener("click", () => this.toggleAudioOnly());
    // An update can reopen the source, which must wait until the player has finished its own change.
    player.onChange(() => queueMicrotask(update));
    document.addEventListener("visibilitychange", update);
    video.addEventListener("volumechange", update);
    video.addEventListener("pause", () => {
      this.pausedMuted = video.muted && document.hidden;
      setTimeout(() => this.checkInterruption(), lockDelay);
    });
  }

  private get listening(): boolean {
    const { sound, wanted, replaying, phase } = this.player;
    const audible = sound.requested && !sound.output.muted && !this.interrupted;
    return audible && wanted && !replaying && ongoing.includes(phase);
  }

  private checkInterruption(): void {
    const { video, source } = this.player;
    this.interrupted = !!source && video.paused && !video.ended && !video.muted;
    this.update();
  }

  private toggleAudioOnly(): void {
    const { player } = this;
    this.audioPending = !this.audioPending && !player.audioOnly;
    if (this.audioPending) {
      if (!player.source) player.video.load(); // lets iOS start it later with sound
      player.sound.setMuted(false);
      void player.play();
      void this.screen.set(false);
    } else {
      player.setAudioOnly(false);
    }
    this.update();
  }

  private update(): void {
    const { player } = this;
    const { video, sound, live } = player;
    if (!video.paused) this.interrupted = false;
    if (player.phase === "playing" && !video.paused && !video.muted) sound.requested = true;
    if (isRadio(player)) this.audioPending = false;
    this.keepAlive.set(this.listening);
    if (this.pausedMuted && !video.muted && this.listening) {
      this.pausedMuted = false;
      void player.play();
    }
    this.chooseTracks();
    this.updateScreen();
    handleMediaKeys(player);

    this.root.hidden = !live || !!isRadio(player) || !ongoing.includes(player.phase);
    const hasAudioRendition = live?.state === "waiting" ? !live.host : !!live?.audioUrl;
    this.listenButton.hidden = player.replaying || !hasAudioRendition;
    setPressed(this.listenButton, this.audioPending || player.audioOnly);
  }

  /** A locked iPhone pauses video, but not audio alone. Unseen video would also waste the hall's Wi-Fi. */
  private chooseTracks(): void {
    const { player } = this;
    const unseen = document.hidden && !playsOutsidePage(player.video);
    if (this.videoDropped && !unseen) {
      this.videoDropped = false;
      player.setAudioOnly(false);
    }
    // Audio alone plays only at the live edge, so a viewer who has rewound keeps the video.
    const pocketed = unseen && this.listening && !player.recorded && !player.rewind.held;
    if ((this.audioPending || pocketed) && !player.audioOnly && player.live?.videoCodec) {
      player.setAudioOnly(true);
      this.videoDropped = player.audioOnly && !this.audioPending;
    }
    if (player.audioOnly) this.audioPending = false;
  }

  private updateScreen(): void {
    const { video, sound, audioOnly, wanted, phase } = this.player;
    const playsWithSound = wanted && !video.muted && phase !== "waiting";
    this.screen.button.hidden = audioOnly;
    this.screen.suspend(playsWithSound || audioOnly || !ongoing.includes(phase));
    // A language mutes the video, so an iPhone would lock although the viewer hears sound.
    if (sound.output !== video && !audioOnly && !this.heardLanguage) {
      this.heardLanguage = true;
      void this.screen.set(true);
    }
  }
}

/** Reports picture-in-picture and AirPlay. */
function playsOutsidePage(video: HTMLVideoElement): boolean {
  // compat: Document.pictureInPictureElement is undefined where there is no picture-in-picture
  return document.pictureInPictureElement === video || !!Reflect.get(video, "webkitCurrentPlaybackTargetIsWireless");
}
