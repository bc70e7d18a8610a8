// The panel on a replay's edit page that lists its recorded languages, and deletes them.
import { call, path } from "../api/call.ts";
import { confirmed } from "../confirm.ts";
import { worded } from "../controls.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { hush, label, language, say } from "../i18n.ts";
import { channelName } from "../languages/channels.ts";
import { getRecordedLanguages, type RecordedLanguage } from "../languages/recorded.ts";
import { panel } from "../parts/panel.ts";

class LanguagesPanel {
  private readonly list = el("ul", { class: "captions-list" });
  private readonly failure = el("div", { class: "notice", role: "alert", hidden: true });
  readonly frame = panel(
    "recorded-languages",
    "languages.recorded",
    worded("p", "languages.recorded.hint", { class: "hint" }),
    this.failure,
    this.list,
  );

  constructor(
    private readonly uuid: string,
    private languages: RecordedLanguage[],
  ) {
    this.draw();
    document.addEventListener("shoal:language", () => this.draw());
  }

  private draw(): void {
    const { state } = this.frame;
    hush(state);
    state.textContent = this.languages.map((l) => channelName(l, language())).join(", ");
    if (this.languages.length === 0) say(state, "languages.recorded.none");
    this.list.replaceChildren(...this.languages.map((l) => this.item(l)));
  }

  private item(l: RecordedLanguage): HTMLElement {
    const name = channelName(l, language());
    const button = worded("button", "languages.delete", { type: "button", class: "button slim", value: l.code });
    label(button, "languages.delete.label", { name });
    button.addEventListener("click", () => {
      showFailure(this.failure, undefined);
      this.remove(l, name).catch((error: unknown) => showFailure(this.failure, error));
    });
    return el("li", {}, el("span", {}, name), button);
  }

  private async remove(l: RecordedLanguage, name: string): Promise<void> {
    const isAgreed = await confirmed({
      title: "languages.delete.label",
      text: "languages.delete.text",
      yes: "languages.delete",
      args: { name },
    });
    if (!isAgreed) return;
    await call("DELETE", path`/api/v1/shoal/videos/${this.uuid}/languages/${l.code}`);
    this.languages = this.languages.filter((other) => other !== l);
    this.draw();
    this.frame.element.querySelector("summary")?.focus(); // the button is gone
  }
}

/** Adds the panel after another, if the replay has languages. */
export async function offerRecordedLanguages(previous: HTMLElement, uuid: string): Promise<void> {
  const languages = await getRecordedLanguages(uuid);
  if (languages.length > 0) previous.after(new LanguagesPanel(uuid, languages).frame.element);
}
