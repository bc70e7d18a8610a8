// The fields of a video's edit page: its details, and who has access to it.
import { privacy } from "../api/lives.ts";
import type { MyChannel } from "../api/session.ts";
import { changeVideo, getVideo, type VideoChange, type VideoDetails } from "../api/videos.ts";
import { fillChannels, PrivacyChoice } from "../choices.ts";
import { entries, field, Mistake } from "../form.ts";
import { interimPrivacy } from "../privacy-order.ts";
import { changeOrAsk } from "../review/ask.ts";
import type { EditorPart } from "./part.ts";

/** Returns the entries of now that differ from those of saved. */
function changed<T extends object>(saved: T, now: T): Partial<T> {
  const differs = ([name, value]: [string, unknown]) =>
    JSON.stringify(value) !== JSON.stringify(Reflect.get(saved, name));
  return Object.fromEntries(Object.entries(now).filter(differs)) as Partial<T>;
}

/** Only edited fields are sent, so that a Save does not undo what someone else has changed. */
export class DetailsPart implements EditorPart {
  private saved: ReturnType<DetailsPart["read"]>;

  constructor(
    private readonly form: HTMLFormElement,
    private readonly video: VideoDetails,
    private readonly onRenamed: (name: string) => void,
  ) {
    field(form, "name").value = video.name;
    field(form, "description").value = video.description ?? "";
    field(form, "tags").value = (video.tags ?? []).join(", ");
    field(form, "comments").value = String(video.commentsPolicy?.id ?? 1);
    this.saved = this.read();
  }

  hasChanges(): boolean {
    return Object.keys(changed(this.saved, this.read())).length > 0;
  }

  async prepare(): Promise<() => Promise<void>> {
    const now = this.read();
    const change = changed(this.saved, now);
    // PeerTube takes five tags of 2 to 30 characters.
    const { tags = [] } = change;
    if (tags.length > 5 || tags.some((tag) => tag.length < 2 || tag.length > 30)) {
      throw new Mistake(field(this.form, "tags"), "video.tags.wrong");
    }
    return async () => {
      await changeVideo(this.video.uuid, change);
      this.saved = now;
      this.onRenamed(now.name);
    };
  }

  /** Trimming moves the chapters in the description. An unsaved edit stays. */
  showDescription(description: string): void {
    const input = field(this.form, "description");
    const isEdited = input.value !== this.saved.description;
    this.saved.description = description.replace(/\r\n?/g, "\n");
    if (!isEdited) input.value = description;
  }

  private read() {
    const value = (name: string) => field(this.form, name).value;
    return {
      name: value("name").trim(),
      description: value("description"),
      tags: entries(value("tags")),
      commentsPolicy: Number(value("comments")),
    };
  }
}

/** The privacy and the passwords, downloads, and the channel, whose crew can watch. */
export class AccessPart implements EditorPart {
  private readonly who: PrivacyChoice;
  private saved: ReturnType<AccessPart["read"]>;

  /** @param channels those that the video can be moved to */
  constructor(
    private readonly form: HTMLFormElement,
    private readonly video: VideoDetails,
    channels: MyChannel[],
  ) {
    field(form, "download").checked = video.downloadEnabled ?? true;
    fillChannels(field<HTMLSelectElement>(form, "channel"), channels, video.channel.id);
    this.who = new PrivacyChoice(form, video.privacy.id, video.privacy.id === privacy.protected);
    this.saved = this.read();
  }

  hasChanges(): boolean {
    return this.hasNewPasswords() || Object.keys(changed(this.saved, this.read())).length > 0;
  }

  /** Loads the video's privacy, because someone else may have changed it. An unsaved choice stays. */
  async refresh(): Promise<void> {
    const current = (await getVideo(this.video.uuid)).privacy.id;
    if (current === this.saved.privacy) return;
    const isEdited = this.who.value !== this.saved.privacy || this.hasNewPasswords();
    this.saved.privacy = current;
    if (isEdited) return;
    this.who.value = current;
    this.who.saved();
  }

  /** Stores the privacy that the video needs during a Save. Reports whether that is a Private which nobody chose. */
  async restrict(restoresMedia: boolean): Promise<boolean> {
    const [from, to] = [this.saved.privacy, this.who.value];
    const interim = interimPrivacy({ from, to, restoresMedia, hasNewPasswords: this.hasNewPasswords() });
    if (interim === from) return false;
    const videoPasswords = interim === to ? this.who.typed() : undefined;
    await changeOrAsk(this.video, { privacy: interim, ...(videoPasswords && { videoPasswords }) });
    this.saved.privacy = interim;
    if (interim === to) this.who.saved();
    return interim !== to;
  }

  async prepare(): Promise<() => Promise<void>> {
    const now = this.read();
    const videoPasswords = this.who.typed();
    return async () => {
      if (!this.hasChanges()) return; // restrict has stored it all
      const change: VideoChange = {
        ...changed(this.saved, now),
        ...(videoPasswords && { privacy: now.privacy, videoPasswords }),
      };
      await changeOrAsk(this.video, change);
      this.saved = now;
      if (this.who.value === now.privacy) this.who.saved();
    };
  }

  private hasNewPasswords(): boolean {
    return this.who.value === privacy.protected && field(this.form, "passwords").value.trim() !== "";
  }

  private read() {
    return {
      privacy: this.who.value,
      downloadEnabled: field(this.form, "download").checked,
      channelId: Number(field(this.form, "channel").value),
    };
  }
}
