// The studio's settings form, and its warning about a replay that is more public than its stream.
import { privacy } from "../api/lives.ts";
import type { Studio } from "../api/studio.ts";
import { changeLive } from "../api/videos.ts";
import { LiveSettings, privacyWords } from "../choices.ts";
import { find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { field, onSubmit } from "../form.ts";
import { say, t } from "../i18n.ts";
import { more, panelState } from "../parts/panel.ts";
import { ReplayPrivacyField } from "../replayprivacy.ts";
import { announce } from "./announce.ts";
import { isOpen } from "./status.ts";

export class Settings {
  private readonly form = find<HTMLFormElement>("#settings-form");
  private readonly replayPrivacy = new ReplayPrivacyField(this.form);
  private filledAbsence: number | undefined;
  private fields: LiveSettings | undefined;
  private filledWith = "";
  private open = false;

  /** @param refresh reloads the studio's data */
  constructor(ref: string, refresh: () => Promise<unknown>) {
    find(".form-actions", this.form).before(more(find("#live-encoder")));
    onSubmit(this.form, {
      send: async () => {
        if (!this.fields) return;
        const { saveReplay, absenceTimeout = 0, ...rest } = this.fields.value;
        await changeLive(ref, {
          ...rest,
          ...(!this.open && { saveReplay }),
          // The field rounds to minutes.
          ...(absenceTimeout !== this.filledAbsence && { absenceTimeout }),
          ...this.replayPrivacy.change,
        });
        this.filledAbsence = absenceTimeout;
        this.replayPrivacy.markSaved();
        await refresh();
      },
      done: "form.saved",
    });
    find("#replay-warning button").addEventListener("click", async () => {
      try {
        await changeLive(ref, { replayFollowsStream: true });
      } catch (error) {
        showFailure(find("#event-failure"), error);
        return;
      }
      this.replayPrivacy.markSaved();
      find("#name").focus(); // the button is about to be hidden
      announce("form.saved");
      await refresh();
    });
  }

  show(s: Studio): void {
    const { form } = this;
    this.open = isOpen(s);
    const values = {
      absenceTimeout: s.absenceTimeout ?? 0,
      saveReplay: s.saveReplay,
      takeover: s.takeover,
      latencyMode: s.live.latencyMode,
    };
    if (JSON.stringify(values) !== this.filledWith && !form.contains(document.activeElement)) {
      this.filledWith = JSON.stringify(values);
      this.fields = new LiveSettings(form, values);
      this.filledAbsence = this.fields.value.absenceTimeout;
    }
    const locked = find("#settings-locked");
    locked.hidden = !s.declared && !this.open;
    say(locked, s.declared ? "live.declared" : "live.settings.running");
    for (const control of form.querySelectorAll("input, select")) control.toggleAttribute("disabled", s.declared);
    field(form, "save").disabled = s.declared || this.open;
    const latency = form.querySelector(`#live-latency [value="${s.live.latencyMode ?? 1}"]`)?.textContent;
    const replay = t(s.saveReplay ? "room.settings.replay.on" : "room.settings.replay.off");
    panelState("#settings").textContent = [replay, latency].filter(Boolean).join(" · ");
    find("[type=submit]", form).hidden = s.declared;
    this.replayPrivacy.show(s);
    find("#replay-warning").hidden = !s.replayMorePublic || s.state === "replay";
    say(find("#replay-warning p"), "live.replay.warning", {
      stream: t(privacyWords[s.live.privacy ?? privacy.public]),
      replay: t(privacyWords[s.replayPrivacy]),
    });
  }
}
