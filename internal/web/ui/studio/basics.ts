// A stream's title and who may watch it, in the studio's Settings tab.

import { type Live, privacy } from "../api/lives.ts";
import type { Studio } from "../api/studio.ts";
import { changeVideo } from "../api/videos.ts";
import { PrivacyChoice, privacyWords } from "../choices.ts";
import { find } from "../dom.ts";
import { reportFailure } from "../failure-notice.ts";
import { field, onSubmit } from "../form.ts";
import { say } from "../i18n.ts";
import { isMorePublic } from "../privacy-order.ts";
import { addDefaultLink } from "../sharing/default-link.ts";
import { askAboutEarlierPart } from "./earlier-part.ts";
import { isOpen } from "./status.ts";

export class Basics {
  private readonly form = find<HTMLFormElement>("#basics-form");
  private readonly name = field(this.form, "name");
  private readonly who = new PrivacyChoice(this.form, privacy.private, false);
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

  /** A field keeps what was typed until its value changes on the server. */
  show(studio: Studio): void {
    const { live, declared } = studio;
    this.running = isOpen(studio);
    const panel = this.form.closest<HTMLElement>(".setting");
    this.form.hidden = declared;
    if (panel) {
      panel.hidden = declared;
      say(find(".setting-state", panel), privacyWords[live.privacy ?? privacy.public]);
    }
    if (live.name !== this.live?.name) this.name.value = live.name;
    if (live.privacy && live.privacy !== this.live?.privacy) {
      this.who.value = live.privacy;
      this.who.saved();
    }
    this.live = live;
  }

  /** Resolves to false if the owner cancels. */
  private async save(live: Live): Promise<boolean> {
    const name = this.name.value.trim();
    const who = this.who.value;
    const videoPasswords = this.who.typed();
    // Resending an unchanged privacy could undo a restriction that someone else has just made.
    const changesAccess = who !== live.privacy || videoPasswords !== undefined;
    const widens = this.running && live.privacy && isMorePublic(who, live.privacy);
    const earlierPart = widens ? await askAboutEarlierPart() : "closed";
    if (!earlierPart) return false;
    await changeVideo(live.uuid, {
      name,
      ...(changesAccess && { privacy: who }),
      ...(videoPasswords && { videoPasswords }),
      ...(earlierPart === "open" && { openEarlierPart: true }),
    });
    this.who.saved();
    if (changesAccess && who === privacy.public) await addDefaultLink(live.uuid, name, who).catch(reportFailure);
    return true;
  }
}
