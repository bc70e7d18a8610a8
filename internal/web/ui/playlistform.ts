// What is asked of a playlist: its name, its description, who may see it, and in which channel it appears.
import { privacy } from "./api/lives.ts";
import type { PlaylistChange } from "./api/playlists.ts";
import type { MyChannel } from "./api/session.ts";
import { privacyWords } from "./choices.ts";
import { el, find } from "./dom.ts";
import { field } from "./form.ts";
import { say } from "./i18n.ts";

export class PlaylistForm {
  private readonly who: HTMLSelectElement;
  private readonly channel: HTMLSelectElement;

  constructor(
    private readonly form: HTMLFormElement,
    channels: MyChannel[],
  ) {
    this.who = field<HTMLSelectElement>(form, "privacy");
    this.who.replaceChildren(
      ...[privacy.private, privacy.unlisted, privacy.public].map((id) => {
        const option = el("option", { value: String(id) });
        say(option, privacyWords[id]);
        return option;
      }),
    );
    this.channel = field<HTMLSelectElement>(form, "channel");
    this.channel.replaceChildren(...channels.map((c) => el("option", { value: String(c.id) }, c.displayName)));
    this.who.addEventListener("change", () => this.follow());
    this.follow();
  }

  fill(set: PlaylistChange): void {
    field(this.form, "displayName").value = set.displayName;
    field(this.form, "description").value = set.description ?? "";
    this.who.value = String(set.privacy);
    if (set.videoChannelId) this.channel.value = String(set.videoChannelId);
    this.follow();
  }

  /** Only a public one appears in a channel. */
  private follow(): void {
    find<HTMLElement>(".playlist-channel", this.form).hidden = Number(this.who.value) !== privacy.public;
  }

  get value(): PlaylistChange {
    const chosen = Number(this.who.value) as PlaylistChange["privacy"];
    return {
      displayName: field(this.form, "displayName").value.trim(),
      description: field(this.form, "description").value,
      privacy: chosen,
      ...(chosen === privacy.public ? { videoChannelId: Number(this.channel.value) } : {}),
    };
  }
}
