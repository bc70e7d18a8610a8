// The studio's settings form, and its warning about a replay that is more public than its stream.
import { path } from "../api/call.ts";
import { privacy } from "../api/lives.ts";
import { store, update } from "../api/revision.ts";
import { getStudio, type Studio } from "../api/studio.ts";
import { changeLive } from "../api/videos.ts";
import { LiveSettings, privacyWords } from "../choices.ts";
import { find } from "../dom.ts";
import { changedFields } from "../edit/merge.ts";
import { namedControls } from "../edit/named-controls.ts";
import { SharedFields } from "../edit/shared-fields.ts";
import { showFailure } from "../failure.ts";
import { field, onSubmit } from "../form.ts";
import { say, t } from "../i18n.ts";
import { more, panelState } from "../parts/panel.ts";
import { ReplayPrivacyField } from "../replayprivacy.ts";
import { announce } from "./announce.ts";
import { isOpen } from "./status.ts";

/** The settings as the controls hold them. The time of absence is rounded to minutes. */
function fieldsOf({ absenceTimeout = 0, saveReplay, takeover, live }: Studio) {
  return {
    absence: String(Math.ceil(absenceTimeout / 60)),
    save: saveReplay,
    takeover: String(takeover),
    latencyMode: String(live.latencyMode ?? 1),
  };
}

type Value = ReturnType<typeof fieldsOf>;

export class Settings {
  private readonly form = find<HTMLFormElement>("#settings-form");
  private readonly replayPrivacy = new ReplayPrivacyField(this.form);
  private readonly fields: SharedFields<Value>;
  private open = false;

  /** @param refresh reloads the studio's data */
  constructor(ref: string, refresh: () => Promise<unknown>) {
    find(".form-actions", this.form).before(more(find("#live-encoder")));
    const { fill, read } = namedControls<Value>(this.form, ["absence", "save", "takeover", "latencyMode"]);
    const controls = new LiveSettings(this.form);
    this.fields = new SharedFields(this.form, {
      read,
      fill: (value) => {
        fill(value);
        controls.showRelevantFields();
      },
    });
    onSubmit(this.form, {
      send: async () => {
        await this.save(ref);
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

  private async save(ref: string): Promise<void> {
    const url = path`/api/v1/videos/live/${ref}`;
    const mine = this.fields.read();
    await update(url, async (_, revision) => {
      const theirs = fieldsOf(await getStudio(ref));
      const { absence, save, takeover, latencyMode } = changedFields(theirs, this.fields.resolve(mine, theirs));
      const json = {
        ...(absence !== undefined && { absenceTimeout: Number(absence) * 60 }),
        ...(save !== undefined && !this.open && { saveReplay: save }),
        ...(takeover && { takeover: Number(takeover) }),
        ...(latencyMode && { latencyMode: Number(latencyMode) }),
        ...this.replayPrivacy.change,
      };
      await store(url, json, revision);
    });
    this.fields.saved(mine);
  }

  show(s: Studio): void {
    const { form } = this;
    this.open = isOpen(s);
    this.fields.follow(fieldsOf(s));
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
