// The watch page's choice of language, which plays beside the video in place of its own audio.
import { path } from "../api/call.ts";
import { el, refill } from "../dom.ts";
import { hush, type Key, label, remember, remembered, say } from "../i18n.ts";
import type { Player } from "../player/player.ts";
import { setPressed } from "../pocket/toggle.ts";
import { text } from "../studio/text.ts";
import { channelName, getChannels, nameLanguage, roomCode, storageKey } from "./channels.ts";
import { Receiver } from "./receiver.ts";
import { type RecordedLanguage, tokenOf } from "./recorded.ts";
import { ReplayAudio } from "./replay-audio.ts";

/** The usual latency of a browser's own HLS player, which does not report it. In s. */
const nativeDelay = { lowLatency: 3, classic: 7 };
/** Rewinding has no interpretation, so a viewer who is further behind hears the original. In s. */
const maxDelay = 30;

export class LanguageChooser {
  // These are buttons because Safari may not count a choice in a <select> as a tap, which audio needs.
  private readonly choices = el("span", { id: "languages-choice", class: "languages-field", role: "group" });
  private readonly hall = text("a", "languages.hall", { id: "languages-hall" });
  private receiver: Receiver | undefined;
  private replay: ReplayAudio | undefined;
  /** The guest's last choice in any room. This one may not offer it. */
  private preferred = remembered(storageKey);
  /** The code of the chosen language, or "" for the original. */
  private chosen = "";
  private delay = 0;
  private shownStatus: Key | undefined;

  constructor(
    root: HTMLElement,
    private readonly status: HTMLElement,
    private readonly player: Player,
    private readonly showName: (name: string) => void,
  ) {
    this.hall.href = path`/hall/${player.id}`;
    label(this.choices, "languages.choice");
    root.append(this.choices, this.hall);
    document.addEventListener("click", () => this.unlock(), { capture: true, once: true });
    player.onChange(() => this.update());
    this.update();
  }

  /** Offers a replay's languages. */
  addRecorded(languages: RecordedLanguage[], load: () => Promise<RecordedLanguage[]>): void {
    const { video, servers } = this.player;
    const url = (address: string) => servers.url(address);
    this.replay = new ReplayAudio(languages, { video, load, url, changed: () => this.update() });
    this.status.after(this.replay.audio);
    this.update();
  }

  private startReceiver(): void {
    const { player } = this;
    const { servers } = player;
    this.receiver = new Receiver({
      load: () => getChannels(player.id, tokenOf(player), undefined, servers.prefix),
      changed: () => this.update(),
      video: { delay: () => this.delay, url: (address) => servers.url(address) },
    });
    this.status.after(this.receiver.audio);
  }

  /** What plays the languages of the stream, or of its replay. */
  private get source(): Receiver | ReplayAudio | undefined {
    return this.player.replaying ? this.replay : this.receiver;
  }

  /** A remembered language starts without a tap, so a phone may refuse it until it is chosen again during one. */
  private unlock(): void {
    if (this.source?.audio.paused) this.source.choose(this.wanted);
  }

  private button(code: string, name: HTMLElement): HTMLElement {
    const button = el("button", { type: "button", class: "button", value: code }, name);
    button.addEventListener("click", () => this.choose(code));
    return button;
  }

  private choose(code: string): void {
    const { player } = this;
    this.preferred = code;
    remember(storageKey, code);
    if (!player.source) player.video.load(); // lets iOS start it later with sound
    player.sound.setMuted(false);
    // Even a playing video needs this call during a tap, or WebKit pauses it when it is unmuted later.
    if (code) void player.play();
    if (this.replay?.reception === "paused") this.replay.choose(code);
    this.update();
  }

  private get rewound(): boolean {
    return !this.player.replaying && (this.player.recorded || this.delay > maxDelay);
  }

  /** The channel that should be playing now. */
  private get wanted(): string {
    if (this.player.replaying) return this.chosen;
    return this.rewound || !this.player.wanted ? "" : this.chosen;
  }

  private update(): void {
    const { player, choices } = this;
    if (!this.receiver && !player.replaying) this.startReceiver();
    const offered = player.replaying ? this.replay?.languages : this.receiver?.channels?.channels;
    const languages = offered?.filter(({ code }) => code !== roomCode) ?? [];
    const channel = languages.find(({ code }) => code === this.preferred);
    this.chosen = channel?.code ?? "";
    this.showName(channel ? channelName(channel) : "");
    refill(
      choices,
      languages.map(({ code, name }) => [code, name]),
      () => [
        this.button("", text("span", "languages.original")),
        ...languages.map((l) => this.button(l.code, el("span", { lang: nameLanguage(l) }, channelName(l)))),
      ],
    );
    for (const button of choices.querySelectorAll("button")) setPressed(button, button.value === this.chosen);
    choices.hidden = languages.length === 0;
    this.hall.hidden = player.replaying;
    // A phone pauses muted video when it is locked, and the language must not fall behind with it.
    if (player.phase === "playing" && !player.video.paused) this.delay = Math.max(0, this.videoDelay());
    const { source } = this;
    for (const each of [this.receiver, this.replay]) {
      const code = each === source ? this.wanted : "";
      if (each && each.code !== code) each.choose(code);
    }
    const audio = (source ?? this.receiver)?.audio;
    if (audio) player.sound.replace(audio, source?.reception === "playing");
    this.showStatus(this.chosen && player.phase === "playing" ? this.statusKey() : undefined);
  }

  private videoDelay(): number {
    const { player } = this;
    if (player.way !== "native") return player.position()?.delay ?? this.delay;
    return player.video.currentSrc.includes("/master.m3u8") ? nativeDelay.lowLatency : nativeDelay.classic;
  }

  private statusKey(): Key | undefined {
    const reception = this.source?.reception ?? "off";
    if (this.rewound) return "languages.rewound";
    if (this.player.sound.silenced) return undefined; // the player already asks for a tap
    if (reception === "off" || reception === "playing") return undefined;
    if (reception === "absent") return this.player.replaying ? "languages.uninterpreted" : "languages.untranslated";
    return `languages.status.${reception}`;
  }

  private showStatus(key: Key | undefined): void {
    if (key === this.shownStatus) return;
    this.shownStatus = key;
    if (key) say(this.status, key);
    else hush(this.status);
  }
}
