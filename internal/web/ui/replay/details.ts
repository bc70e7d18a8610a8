// The fields of a video's edit page: its details, and who has access to it.
import { path } from "../api/call.ts";
import { privacy } from "../api/lives.ts";
import { basedOn, update } from "../api/revision.ts";
import type { MyChannel } from "../api/session.ts";
import { changeVideo, getVideo, type VideoChange, type VideoDetails } from "../api/videos.ts";
import { fillChannels, PrivacyChoice } from "../choices.ts";
import { Draft } from "../edit/conflict.ts";
import { changedFields, same } from "../edit/merge.ts";
import { entries, field, Mistake } from "../form.ts";
import { interimPrivacy } from "../privacy-order.ts";
import { changeOrAsk } from "../review/ask.ts";
import type { EditorPart } from "./part.ts";

function detailsOf({ name, description, tags = [], commentsPolicy }: VideoDetails) {
  return { name, description: (description ?? "").replace(/\r\n?/g, "\n"), tags, comments: commentsPolicy?.id ?? 1 };
}

type Details = ReturnType<typeof detailsOf>;

/** Only edited fields are sent, so that a Save does not undo what someone else has changed. */
export class DetailsPart implements EditorPart {
  private readonly draft: Draft<Details>;

  constructor(
    private readonly form: HTMLFormElement,
    private readonly video: VideoDetails,
    private readonly onRenamed: (name: string) => void,
  ) {
    this.fill(detailsOf(video));
    this.draft = new Draft(this.read());
  }

  hasChanges(): boolean {
    return !same(this.draft.base, this.read());
  }

  async prepare(): Promise<() => Promise<void>> {
    const now = this.read();
    // PeerTube takes five tags of 2 to 30 characters.
    const { tags = [] } = changedFields(this.draft.base, now);
    if (tags.length > 5 || tags.some((tag) => tag.length < 2 || tag.length > 30)) {
      throw new Mistake(field(this.form, "tags"), "video.tags.wrong");
    }
    return async () => {
      const { uuid } = this.video;
      await update<VideoDetails>(path`/api/v1/videos/${uuid}`, (latest, revision) => {
        const theirs = detailsOf(latest);
        const { comments, ...change } = changedFields(theirs, this.draft.resolve(this.form, now, theirs));
        return changeVideo(uuid, { ...change, ...(comments && { commentsPolicy: comments }) }, basedOn(revision));
      });
      this.draft.base = now;
      this.onRenamed(now.name);
    };
  }

  /** Shows what has been saved since, such as the chapters that a trim has moved. An unsaved edit stays. */
  async refresh(): Promise<void> {
    const { base } = this.draft;
    const changed = changedFields(base, detailsOf(await getVideo(this.video.uuid)));
    if (this.draft.base !== base) return; // a Save has overtaken the reply
    for (const name of Object.keys(changedFields(base, this.read()))) Reflect.deleteProperty(changed, name);
    this.fill(changed);
    this.draft.base = { ...base, ...changed };
    if (changed.name) this.onRenamed(changed.name);
  }

  private fill(details: Partial<Details>): void {
    for (const [name, value] of Object.entries(details))
      field(this.form, name).value = Array.isArray(value) ? value.join(", ") : String(value);
  }

  private read(): Details {
    const value = (name: string) => field(this.form, name).value;
    return {
      name: value("name").trim(),
      description: value("description"),
      tags: entries(value("tags")),
      comments: Number(value("comments")),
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
    return this.hasNewPasswords() || !same(this.saved, this.read());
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

  /** Is like refresh, but throws a Mistake, once, if someone else has chosen another audience than the user. */
  async checkConflict(): Promise<void> {
    const draft = new Draft({ privacy: this.saved.privacy });
    await this.refresh();
    draft.resolve(this.form, { privacy: this.who.value }, { privacy: this.saved.privacy });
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
        ...changedFields(this.saved, now),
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
