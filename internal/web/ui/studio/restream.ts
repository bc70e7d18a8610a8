// The studio's list of restream targets.

import { call, path } from "../api/call.ts";
import type { SettingOf } from "../api/types.ts";
import { button, outcome } from "../buttons.ts";
import { el, refill } from "../dom.ts";
import { Mistake } from "../form.ts";
import { say } from "../i18n.ts";
import { more } from "../parts/panel.ts";
import "../words/restream.ts";
import { type Context, describeJob, type JobStatus, jobState, type Panel, row, showState, text } from "./panel.ts";
import { icecastUrl, peerTubeUrl, presets, type Service, serviceOf } from "./restream-presets.ts";
import { settingPanel } from "./setting-panel.ts";
import { markSuspended } from "./suspended.ts";

const maxTargets = 5;

type Target = SettingOf<"getRestreamSetting">["targets"][number];
/** A target as its fields hold it. */
type Entry = { id: string; url: string; key?: string; enabled: boolean; keepFrame: boolean };

class TargetFields {
  private readonly title = el("span");
  private readonly badge = el("span", { hidden: true });
  private readonly status = el("div", { role: "status" });
  private readonly suspension = text("p", "suspended.target", { class: "notice", hidden: true });
  private readonly service = el(
    "select",
    {},
    text("option", "panel.restream.service.custom", { value: "" }),
    ...Object.keys(presets).map((name) => el("option", {}, name)),
  );
  private readonly hint = el("p", { class: "hint" });
  private readonly urlRow: HTMLElement;
  private readonly keyRow: HTMLElement;
  private readonly url = el("input", {
    type: "text",
    inputmode: "url",
    required: true,
    maxlength: "1000",
    autocomplete: "off",
    autocapitalize: "off",
    spellcheck: "false",
  });
  private readonly key = el("input", { type: "password", maxlength: "1000", autocomplete: "new-password" });
  private readonly enabled = el("input", { type: "checkbox", "data-field": "enabled" });
  private readonly keepFrame = el("input", { type: "checkbox", "data-field": "keepFrame" });
  private readonly keepFrameRow = more(
    row("panel.restream.keepFrame", this.keepFrame, "panel.restream.keepFrame.hint"),
  );
  readonly remove = text("button", "panel.restream.remove", { type: "button", class: "button" });
  readonly element: HTMLElement;

  constructor(private readonly saved?: Entry) {
    this.url.value = saved?.url ?? "";
    this.enabled.checked = saved?.enabled ?? true;
    this.keepFrame.checked = saved?.keepFrame ?? false;
    this.keepFrameRow.classList.toggle("video-only", !this.keepFrame.checked);
    this.service.value = serviceOf(this.url.value) ?? "";
    this.service.addEventListener("change", () => {
      this.url.value = presets[this.service.value as Service] ?? "";
      this.showService();
    });
    this.urlRow = row("panel.restream.url", this.url);
    this.keyRow = row("panel.restream.key", this.key, saved && "panel.restream.key.saved");
    this.showService();
    this.element = el(
      "fieldset",
      { class: "choices target" },
      el("legend", {}, this.title, " ", this.badge),
      this.status,
      this.suspension,
      row("panel.restream.service", this.service),
      this.hint,
      el("div", { class: "field-pair" }, this.urlRow, this.keyRow),
      this.keepFrameRow,
      el("div", { class: "target-actions" }, row("panel.restream.enabled", this.enabled), this.remove),
    );
  }

  private showService(): void {
    const service = this.service.value as Service | "";
    this.urlRow.hidden = !!service && presets[service] !== "";
    this.keepFrameRow.hidden = service === "Icecast";
    const label = this.keyRow.querySelector("label");
    if (label) say(label, service === "Icecast" ? "panel.restream.password" : "panel.restream.key");
    this.hint.hidden = !service && !!this.saved;
    say(this.hint, service ? `panel.restream.service.${service}` : "panel.restream.url.hint");
  }

  setIndex(i: number): void {
    say(this.title, "panel.restream.target", { n: String(i + 1) });
    this.url.name = `targets[${i}].url`;
    this.key.name = `targets[${i}].key`;
  }

  focus(): void {
    this.service.focus();
  }

  read(): Entry {
    if (this.service.value === "PeerTube") this.url.value = peerTubeUrl(this.url.value);
    if (this.service.value === "Icecast") this.url.value = icecastUrl(this.url.value);
    if (!/^\s*(rtmp|icecast)s?:\/\//i.test(this.url.value)) throw new Mistake(this.url, "panel.restream.invalid.url");
    return {
      id: this.saved?.id ?? "",
      url: this.url.value,
      key: this.key.value,
      enabled: this.enabled.checked,
      keepFrame: this.keepFrame.checked,
    };
  }

  showSuspension(suspended: Target[]): void {
    const target = suspended.find(({ id }) => id === this.saved?.id);
    const isSuspended = target !== undefined;
    if (target) say(this.suspension, target.suspended ? "suspended.target" : "suspended.narrowed");
    // Otherwise, saving a form that was already open would enable the target again.
    if (isSuspended && this.suspension.hidden) this.enabled.checked = false;
    this.suspension.hidden = !isSuspended;
  }

  showStatus(jobs: JobStatus[]): void {
    const job = jobs.find(({ part }) => part === this.saved?.id);
    showState(this.badge, job && jobState(job));
    refill(this.status, job ?? null, () => (job ? describeJob("restream", job) : []));
  }
}

export default function restream(context: Context): Panel {
  let targets: TargetFields[] = [];
  const list = el("div", { class: "form" });
  const add = text("button", "panel.restream.add", { type: "button", class: "button" });
  const result = outcome();
  const takeOver = () => call<void>("POST", path`/api/v1/shoal/lives/${context.uuid}/restream/takeover`);
  const takeover = el(
    "div",
    { id: "restream-takeover", hidden: true },
    text("p", "panel.restream.takeover.hint", { class: "hint" }),
    button("panel.restream.takeover", "", result, takeOver),
    result,
  );

  function create(saved?: Entry): TargetFields {
    const target = new TargetFields(saved);
    target.remove.addEventListener("click", () => {
      draw(targets.filter((other) => other !== target));
      add.focus();
    });
    return target;
  }

  function draw(next: TargetFields[]): void {
    targets = next;
    for (const [i, target] of targets.entries()) target.setIndex(i);
    list.replaceChildren(...targets.map((target) => target.element));
    add.hidden = targets.length >= maxTargets;
  }

  add.addEventListener("click", () => {
    const target = create();
    draw([...targets, target]);
    target.focus();
  });
  const panel = settingPanel<{ targets: Target[] }, { targets: Entry[] }>(context, {
    name: "restream",
    checks: "restream",
    title: "panel.restream.title",
    hint: "panel.restream.hint",
    fields: [takeover, list, el("div", {}, add)],
    off: "panel.restream.clear",
    describe: (value) => value?.targets.map(({ url }) => serviceOf(url) ?? url.split("/")[2]).join(", "),
    secrets: ["key"],
    redraws: true,
    convert: {
      toForm: (value) => ({
        targets: value.targets.map(({ id, url, paused, keepFrame = false }) => ({
          id,
          url,
          enabled: !paused,
          keepFrame,
        })),
      }),
      toBody: (form) =>
        form.targets.length === 0
          ? null
          : { targets: form.targets.map(({ enabled, ...rest }) => ({ ...rest, paused: !enabled })) },
    },
    fill: (value) => draw(value ? value.targets.map(create) : [create()]),
    read: () => ({ targets: targets.map((target) => target.read()) }),
    status: ({ status, value }) => {
      takeover.hidden = !status.some((job) => job.reason === "gateway");
      const suspended = value?.targets.filter((target) => target.suspended || target.narrowed) ?? [];
      if (suspended.length > 0) markSuspended(panel);
      for (const target of targets) {
        target.showStatus(status);
        target.showSuspension(suspended);
      }
    },
  });
  return panel;
}
