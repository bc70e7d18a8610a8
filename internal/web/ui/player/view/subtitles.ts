// Subtitles shows the captions of a replay or a live stream, and the choice of their language.
import { getCaptions, type Caption } from "../../api/uploads.ts";
import { languageName } from "../../captions.ts";
import { el } from "../../dom.ts";
import { icon } from "../../icons.ts";
import { label, remember, remembered, t } from "../../i18n.ts";
import type { Overlay } from "../../livecaptions/overlay.ts";
import type { Player } from "../player.ts";

/** Where it is remembered which language was chosen last; "" for none. */
const storageKey = "shoal.captions";

export class Subtitles {
  private readonly choice = el("select", { id: "captions-choice" });
  /** The choice lies, unseen, over its icon: a phone has no room for the names of languages. */
  readonly root = el("span", { class: "control captions", hidden: true }, icon("captions"), this.choice);
  private all: Pick<Caption, "language">[] = [];
  private overlay: Promise<Overlay | undefined> | undefined;
  private of = "";
  /** Called when the options or the choice have changed. */
  onChoice: () => void = () => undefined;

  constructor(private readonly player: Player) {
    label(this.choice, "player.captions");
    this.choice.addEventListener("change", () => this.choose(this.choice.value));
    player.onChange(() => void this.look());
    document.addEventListener("shoal:language", () => this.fill());
  }

  /** The first option turns captions off. */
  get options(): HTMLOptionElement[] {
    return [...this.choice.options];
  }

  get chosen(): string {
    return this.choice.value;
  }

  /** Puts them on in the language that was chosen last, or off. */
  toggle(): void {
    if (this.all.length === 0) return;
    this.choose(this.choice.value === "" ? (this.known(remembered(`${storageKey}.last`)) ?? this.all[0]!.language.id) : "");
  }

  private async look(): Promise<void> {
    const { live } = this.player;
    const replay = live?.state === "replay";
    const of = replay ? live.uuid : (live?.captions?.join() ?? "");
    if (of === this.of) return;
    const wasCaptioned = this.all.length > 0 && !this.player.video.querySelector("track");
    this.of = of;
    const load = () => getCaptions(of, this.player.pass.token).catch(() => []);
    let found = replay ? await load() : [];
    if (replay && wasCaptioned && found.length === 0) {
      await new Promise((resolve) => setTimeout(resolve, 3000)); // live captions are saved just after the replay
      found = await load();
    }
    if (of !== this.of) return;
    this.all = live?.captions?.map((id) => ({ language: { id, label: id } })) ?? found;
    for (const old of this.player.video.querySelectorAll("track")) old.remove();
    for (const { language, captionPath } of found) {
      const track = el("track", { kind: "subtitles", src: captionPath, srclang: language.id, label: languageName(language.id, language.label) });
      track.addEventListener("load", () => raise(track.track));
      this.player.video.append(track);
    }
    this.fill();
    this.apply(this.known(remembered(storageKey)) ?? "");
  }

  private known(code: string | null): string | undefined {
    return this.all.find((c) => c.language.id === code)?.language.id;
  }

  private fill(): void {
    const chosen = this.choice.value;
    this.root.hidden = this.all.length === 0;
    this.choice.replaceChildren(
      el("option", { value: "" }, t("player.captions.off")),
      ...this.all.map(({ language }) => el("option", { value: language.id }, languageName(language.id, language.label))),
    );
    this.choice.value = chosen;
  }

  /** Remembers the choice, which a room without that language leaves alone. */
  choose(code: string): void {
    remember(storageKey, code);
    if (code) remember(`${storageKey}.last`, code);
    this.apply(code);
  }

  private apply(code: string): void {
    this.choice.value = code;
    for (const node of this.player.video.querySelectorAll("track")) node.track.mode = node.srclang === code ? "showing" : "disabled";
    const liveCode = this.player.live?.captions ? code : "";
    if (liveCode) this.overlay ??= import("../../livecaptions/overlay.ts").then((m) => new m.Overlay(this.player), () => (this.overlay = undefined));
    void this.overlay?.then((overlay) => overlay?.show(liveCode));
    this.root.classList.toggle("on", code !== "");
    this.onChoice();
  }
}

/** Puts what has no place of its own above the controls: the fourth line from below. */
function raise(track: TextTrack): void {
  for (const cue of track.cues ?? []) if (cue instanceof VTTCue && cue.line === "auto") cue.line = -4;
}
