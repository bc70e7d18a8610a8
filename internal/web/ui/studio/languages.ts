// The panel that adds languages to a stream and hands out the interpreters' links.
import { call, path } from "../api/call.ts";
import { getNode } from "../api/lives.ts";
import { store, update } from "../api/revision.ts";
import type { Reply, SettingOf } from "../api/types.ts";
import { button, outcome } from "../buttons.ts";
import { confirmed } from "../confirm.ts";
import { el, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { Mistake, onSubmit } from "../form.ts";
import { hush, label, language, say, t } from "../i18n.ts";
import { channelName, roomCode } from "../languages/channels.ts";
import { namedLanguages } from "../languages/menu.ts";
import { allowBrowserSources } from "../network/browser-sources.ts";
import { type LinkOrigin, linkOrigins } from "../network/links.ts";
import { qrCode } from "../qr.ts";
import { addressFor } from "../share.ts";
import "../words/interpreter.ts";
import { type Context, describeJob, frame, type MakePanel, row, type Setting, text } from "./panel.ts";
import { secretField } from "./secret.ts";

type Languages = SettingOf<"getLanguagesSetting">;
type Language = Languages["languages"][number];
type Change = Pick<Language, "code" | "name" | "input"> & { record?: boolean; resetKey?: boolean };

const pollInterval = 2000; // ms

/** Lists the languages that this browser can name. */
function languageOptions(): HTMLOptionElement[] {
  const letters = [..."abcdefghijklmnopqrstuvwxyz"];
  const codes = [...letters.flatMap((a) => letters.map((b) => a + b)), "ckb", "fil", "pt-BR", "yue"];
  const canonical = codes.filter((code) => Intl.getCanonicalLocales(code)[0] === code);
  return namedLanguages(canonical, language()).map(({ code }) =>
    el("option", { value: code }, channelName({ code }, language())),
  );
}

/** Lists each input of each node's sound cards. */
async function inputOptions(): Promise<HTMLOptionElement[]> {
  const { nodes } = await call<Reply<"listCaptureDevices">>("GET", "/api/v1/shoal/capture/devices");
  return nodes.flatMap((node) =>
    node.audio.flatMap((device) =>
      (["mono", "left", "right"] as const).map((channels) => {
        const value = JSON.stringify({ node: node.id, audio: device.id, channels });
        const name = nodes.length > 1 ? `${node.name}: ${device.name}` : device.name;
        return el("option", { value }, t(`interpreter.input.${channels}`, { name }));
      }),
    ),
  );
}

function setupOffer(): HTMLElement[] {
  const result = outcome();
  const turnOn = button("room.protocol.on", "", result, async () => {
    if (await allowBrowserSources(location.protocol !== "https:", result)) location.reload();
  });
  return [text("p", "interpreter.panel.offer"), turnOn, result];
}

class LanguagesPanel {
  private readonly list = el("ul", { class: "interpreters" });
  private readonly failure = el("div", { class: "notice", role: "alert", hidden: true });
  private readonly setup = el("div", { class: "notice", hidden: true });
  private readonly code = el("select", { id: "languages-code", required: true });
  private readonly name = el("input", { id: "languages-name", maxlength: "40", autocomplete: "off" });
  private readonly input = el("select", { id: "languages-input" });
  private readonly inputRow = row("interpreter.panel.input", this.input);
  private readonly listen = text("a", "interpreter.panel.listen", { class: "button", target: "_blank" });
  private readonly add = text("button", "interpreter.panel.add", { type: "submit", class: "button strong" });
  private readonly form = el(
    "form",
    { class: "form" },
    row("interpreter.panel.language", this.code),
    row("interpreter.panel.name", this.name),
    this.inputRow,
    el("div", { class: "form-actions" }, this.add, this.listen),
  );
  readonly frame = frame(
    "languages",
    "interpreter.panel.title",
    text("p", "interpreter.panel.hint", { class: "hint" }),
    this.setup,
    this.failure,
    this.list,
    this.form,
  );
  private readonly url: string;
  private origins: LinkOrigin[] = [{ origin: location.origin }];
  private nextPoll = 0;
  private saves = 0;

  constructor(private readonly context: Context) {
    this.url = path`/api/v1/shoal/lives/${context.uuid}/languages`;
    this.listen.href = path`/hall/${context.uuid}?preview`;
    this.inputRow.hidden = true;
    this.setup.append(...(context.admin ? setupOffer() : [text("p", "interpreter.panel.setup")]));
    const { element } = this.frame;
    element.setAttribute("data-checks", "interpreter language_input language_recording");
    element.addEventListener("toggle", () => element.open && this.attempt(() => this.prepare()));
    onSubmit(this.form, { done: "form.saved", send: () => this.addLanguage() });
  }

  /** Loads the languages once, and again while the panel is open. */
  async poll(): Promise<void> {
    if (performance.now() < this.nextPoll || (this.nextPoll > 0 && !this.frame.element.open)) return;
    const { saves } = this;
    this.nextPoll = Infinity;
    const setting = await call<Setting<Languages>>("GET", this.url).catch(reportOutage);
    if (setting && saves === this.saves) this.draw(setting);
    this.nextPoll = performance.now() + pollInterval;
  }

  private attempt(action: () => Promise<void>): void {
    showFailure(this.failure, undefined);
    action().catch((error: unknown) => showFailure(this.failure, error));
  }

  private async prepare(): Promise<void> {
    const { uuid, admin, studio } = this.context;
    refill(this.code, language(), () => [
      text("option", "interpreter.panel.choose", { value: "" }),
      text("option", "languages.room", { value: roomCode }),
      ...languageOptions(),
    ]);
    const [{ secureOrigin }, address] = await Promise.all([getNode(), addressFor(uuid)]);
    // On plain HTTP, the interpreter's page explains the certificate warning before it leads there.
    this.origins = await linkOrigins(new URL(address ?? location.href).origin);
    const secure = !!secureOrigin || location.protocol === "https:";
    this.setup.hidden = secure && !!studio.endpoints?.some(({ protocol }) => protocol === "whip");
    this.nextPoll = 0;
    await this.poll();
    const inputs = admin ? await inputOptions() : [];
    this.input.replaceChildren(text("option", "interpreter.panel.link", { value: "" }), ...inputs);
    this.inputRow.hidden = inputs.length === 0;
  }

  private async addLanguage(): Promise<void> {
    const { code, name, input } = this;
    await this.change((all) => {
      if (all.some((l) => l.code === code.value)) throw new Mistake(code, "interpreter.panel.duplicate");
      return [...all, { code: code.value, name: name.value, ...(input.value && { input: JSON.parse(input.value) }) }];
    });
    this.form.reset();
  }

  /** Edits the latest list, which another member of the crew may have changed. */
  private async change(edit: (all: Change[]) => Change[]): Promise<void> {
    const saved = await update(this.url, ({ value }: Setting<Languages>, revision) => {
      const languages = edit(
        value?.languages.map(({ key: _key, speaking: _speaking, record: _record, ...rest }) => rest) ?? [],
      );
      return store<Setting<Languages> | undefined>(this.url, languages.length > 0 ? { languages } : null, revision);
    });
    this.saves++;
    this.draw(saved ?? { value: null, status: [] });
  }

  private draw({ value, status }: Setting<Languages>): void {
    const all = value?.languages ?? [];
    this.listen.hidden = all.length === 0;
    this.list.hidden = all.length === 0;
    hush(this.frame.state);
    if (all.length === 0) say(this.frame.state, "job.none");
    else this.frame.state.textContent = all.map((l) => channelName(l, language())).join(", ");
    const state = [this.origins, language(), all.map((l) => [l.code, l.name, l.key.slice(0, 4), l.input])];
    refill(this.list, state, () => all.map((l) => this.item(l)));
    for (const [i, { code, speaking, record }] of all.entries()) {
      const box = this.list.children[i]?.querySelector<HTMLInputElement>("input[name=record]:not([aria-busy])");
      if (box) box.checked = record;
      const [mark, problems] = this.list.children[i]?.querySelectorAll(".badge, .feature-status") ?? [];
      if (!mark || !problems) continue;
      say(mark, speaking ? "interpreter.panel.connected" : "interpreter.panel.absent");
      mark.classList.toggle("good", speaking);
      const jobs = status.filter((job) => job.part === code);
      refill(problems, jobs, () => jobs.flatMap((job) => describeJob("capture", job)));
    }
  }

  /** The box saves itself, like the other controls of a language. */
  private recordBox(l: Language, name: string): HTMLElement {
    const id = `languages-record-${l.code}`;
    const box = el("input", { id, type: "checkbox", name: "record" });
    label(box, "interpreter.record.label", { name });
    box.addEventListener("change", () =>
      this.attempt(async () => {
        const record = box.checked;
        box.setAttribute("aria-busy", "true");
        try {
          await this.change((all) => all.map((old) => (old.code === l.code ? { ...old, record } : old)));
        } catch (error) {
          box.checked = !record;
          throw error;
        } finally {
          box.removeAttribute("aria-busy");
        }
      }),
    );
    return el("div", { class: "check" }, box, text("label", "interpreter.record", { for: id }));
  }

  private item(l: Language): HTMLElement {
    const name = channelName(l, language());
    const links = this.origins.flatMap(({ origin, place }) => {
      const link = `${origin}/interpret#${l.key}`;
      return [
        secretField(place ? `interpreter.panel.link.${place}` : "interpreter.panel.link", link, l.key),
        el("details", { class: "more" }, text("summary", "interpreter.panel.code"), qrCode(link)),
      ];
    });
    const actionButton = (action: "reset" | "remove", replace: (old: Change) => Change[]) => {
      const [yes, title] = [`interpreter.${action}`, `interpreter.${action}.label`] as const;
      const control = text("button", yes, { type: "button", class: "button slim", name: action });
      label(control, title, { name });
      control.addEventListener("click", () =>
        this.attempt(async () => {
          if (!(await confirmed({ title, text: "interpreter.revoke.text", yes, args: { name } }))) return;
          await this.change((all) => all.flatMap((old) => (old.code === l.code ? replace(old) : old)));
          this.code.focus(); // the button is gone
        }),
      );
      return control;
    };
    return el(
      "li",
      { "data-code": l.code },
      el("div", { class: "source-head" }, el("strong", {}, name), el("span", { class: "badge" })),
      el("div", { class: "feature-status" }),
      l.code !== roomCode && this.recordBox(l, name),
      ...(l.input
        ? [text("p", `interpreter.input.${l.input.channels}`, { class: "hint" }, { name: l.input.audio })]
        : [l.code === roomCode && text("p", "interpreter.panel.room", { class: "hint" }), ...links]),
      el(
        "div",
        { class: "form-actions" },
        !l.input && actionButton("reset", (old) => [{ ...old, resetKey: true }]),
        actionButton("remove", () => []),
      ),
    );
  }
}

const make: MakePanel = (context) => {
  const panel = new LanguagesPanel(context);
  return { element: panel.frame.element, show: ({ state }) => void (state !== "replay" && panel.poll()) };
};

export default make;
