// A stream's title and who may watch it, in the studio's Settings tab.

import { path } from "../api/call.ts";
import { type Live, privacy } from "../api/lives.ts";
import { basedOn, update } from "../api/revision.ts";
import { getStudio, type Studio } from "../api/studio.ts";
import { changeVideo } from "../api/videos.ts";
import { PrivacyChoice, privacyWords } from "../choices.ts";
import { find } from "../dom.ts";
import { SharedFields } from "../edit/shared-fields.ts";
import { reportFailure } from "../failure-notice.ts";
import { field, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { isMorePublic } from "../privacy-order.ts";
import { addDefaultLink } from "../sharing/default-link.ts";
import { askAboutEarlierPart } from "./earlier-part.ts";
import { isOpen } from "./status.ts";

type Value = { name: string; privacy: PrivacyChoice["value"]; passwords?: string[] | undefined };

function fieldsOf(live: Live): Value {
  return { name: live.name, privacy: live.privacy ?? privacy.public };
}

export class Basics {
  private readonly form = find<HTMLFormElement>("#basics-form");
  private readonly name = field(this.form, "name");
  private readonly who = new PrivacyChoice(this.form, privacy.private, false);
  private readonly fields = new SharedFields<Value>(this.form, {
    secrets: ["passwords"],
    fill: (value) => {
      this.name.value = value.name;
      if (value.privacy === this.who.value) return;
      this.who.value = value.privacy;
      this.who.saved();
    },
    read: () => ({ name: this.name.value.trim(), privacy: this.who.value, passwords: this.who.typed() }),
  });
  private live: Live | undefined;
  private running = false;

  /** @param refresh reloads the studio's data and links */
  constructor(refresh: () => Promise<unknown>) {
    onSubmit(this.form, {
      send: async (_, keepUnsaved) => {
        if (this.live && !(await this.save(this.live))) return keepUnsaved();
        await refresh();
        return "form.saved";
      },
    });
  }

  show(studio: Studio): void {
    const { live, declared } = studio;
    this.running = isOpen(studio);
    const panel = this.form.closest<HTMLElement>(".setting");
    this.form.hidden = declared;
    if (panel) {
      panel.hidden = declared;
      say(find(".setting-state", panel), privacyWords[live.privacy ?? privacy.public]);
    }
    this.fields.follow(fieldsOf(live));
    this.live = live;
  }

  /** Resolves to false if the owner cancels. */
  private async save(live: Live): Promise<boolean> {
    const mine = this.fields.read();
    const widens = this.running && live.privacy && isMorePublic(mine.privacy, live.privacy);
    const earlierPart = widens ? await askAboutEarlierPart() : "closed";
    if (!earlierPart) return false;
    const change = await update(path`/api/v1/videos/${live.uuid}`, async (_, revision) => {
      const theirs = fieldsOf((await getStudio(live.uuid)).live);
      const { name, privacy: who, passwords } = this.fields.resolve(mine, theirs);
      const videoPasswords = who === privacy.protected ? passwords : undefined;
      const json = {
        ...(name !== theirs.name && { name }),
        ...((who !== theirs.privacy || videoPasswords) && { privacy: who }),
        ...(videoPasswords && { videoPasswords }),
        ...(earlierPart === "open" && { openEarlierPart: true }),
      };
      await changeVideo(live.uuid, json, basedOn(revision));
      return json;
    });
    this.who.saved();
    this.fields.saved({ ...mine, passwords: undefined });
    if (change.privacy === privacy.public)
      await addDefaultLink(live.uuid, mine.name, privacy.public).catch(reportFailure);
    return true;
  }
}
