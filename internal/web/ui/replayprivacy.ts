import { type Privacy, privacy } from "./api/lives.ts";
import type { Studio } from "./api/studio.ts";
import type { LiveSetting } from "./api/videos.ts";
import { fillPrivacies, option } from "./choices.ts";
import { field } from "./form.ts";
import "./words/studio.ts";

const sameAsStream = "same";

/**
 * The "Replay privacy" field. It submits a value only after the user has changed it: the server
 * restricts the replay when the stream is restricted, and resending an old value would undo that.
 */
export class ReplayPrivacyField {
  private readonly select: HTMLSelectElement;
  private edited = false;

  constructor(form: HTMLFormElement) {
    this.select = field<HTMLSelectElement>(form, "replayPrivacy");
    this.select.addEventListener("change", () => {
      this.edited = true;
    });
    this.fill(privacy.public, sameAsStream);
  }

  /** Shows the server's value, unless the field has an unsaved edit. */
  show({ replayFollowsStream, replayPrivacy, declared }: Studio): void {
    this.select.disabled = declared;
    const value = replayFollowsStream ? sameAsStream : String(replayPrivacy);
    if (!this.edited && this.select.value !== value) this.fill(replayPrivacy, value);
  }

  get change(): Pick<LiveSetting, "replaySettings" | "replayFollowsStream"> {
    if (!this.edited) return {};
    if (this.select.value === sameAsStream) return { replayFollowsStream: true };
    return { replaySettings: { privacy: Number(this.select.value) as Privacy } };
  }

  markSaved(): void {
    this.edited = false;
  }

  private fill(current: Privacy, value: string): void {
    fillPrivacies(this.select, current, false);
    this.select.prepend(option(sameAsStream, "live.replay.same"));
    this.select.value = value;
  }
}
