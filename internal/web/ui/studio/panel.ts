// Building blocks for the studio's panels: a collapsible frame, form fields and a form for a
// per-stream setting.

import { call, Failure, path } from "../api/call.ts";
import type { Studio } from "../api/studio.ts";
import { el, refill } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { Mistake, onSubmit } from "../form.ts";
import { hush, type Key, known, say, t } from "../i18n.ts";
import { markSaved } from "../parts/form-edits.ts";
import { panel } from "../parts/panel.ts";
import "../words/studio.ts";
import { text } from "./text.ts";

export { text };

export interface Context {
  uuid: string;
  admin: boolean;
  /** The stream when the panel was created. */
  studio: Studio;
}

export interface Panel {
  element: HTMLElement;
  /** Called whenever the page has polled the stream. */
  show?: (studio: Studio) => void;
  /** For a source: whether it is set up or sending. */
  active?: () => boolean;
  /** For a source: while this returns false, it is offered only if it is active or chosen. */
  available?: () => boolean;
  /** For a source: called when the user chooses it. */
  opened?: () => void;
}

/** The default export of a panel's module. It returns undefined if the panel does not apply. */
export type MakePanel = (context: Context) => Panel | undefined | Promise<Panel | undefined>;

export interface JobStatus {
  part: string;
  state: "waiting" | "starting" | "running" | "retrying" | "offline";
  node: string;
  reason: string;
  error: string;
}

export interface Setting<Value> {
  value: Value | null;
  status: JobStatus[];
}

export interface Frame<Root = HTMLElement> {
  element: Root;
  /** Describes the saved value. */
  state: HTMLElement;
  /** Shows the state of the setting's job. */
  badge: HTMLElement;
}

/** Creates a closed panel whose state line has a badge. */
export function frame(name: string, title: Key, ...content: Node[]): Frame<HTMLDetailsElement> {
  const { element, state: line } = panel(`panel-${name}`, title, ...content);
  const state = el("span");
  const badge = el("span", { class: "badge", hidden: true });
  line.append(state, " ", badge);
  return { element, state, badge };
}

/** Like frame, for the settings of a source, which do not collapse. */
export function sourceFrame(name: string, title: Key, ...content: Node[]): Omit<Frame, "state"> & Partial<Frame> {
  const badge = el("span", { class: "badge", hidden: true });
  const head = el("div", { class: "source-head" }, text("h2", title), badge);
  return {
    element: el("section", { id: `panel-${name}` }, head, el("div", { class: "feature-body" }, ...content)),
    badge,
  };
}

let lastId = 0;

/** Lays out an input, select or textarea with its label and hint. */
export function row(label: Key, control: HTMLElement, hint?: Key): HTMLElement {
  control.id ||= `panel-field-${++lastId}`;
  const caption = text("label", label, { for: control.id });
  const help = hint && text("p", hint, { class: "hint", id: `${control.id}-hint` });
  if (help) control.setAttribute("aria-describedby", help.id);
  if (control.matches("[type=checkbox], [type=radio]"))
    return el("div", {}, el("div", { class: "check" }, control, caption), help);
  return el("div", { class: "form-row" }, caption, control, help);
}

/** Returns a job's state. One that waits for the review after a restore has its own. */
export function jobState(job: Pick<JobStatus, "state" | "reason">): JobStatus["state"] | "review" {
  return job.reason === "review" ? "review" : job.state;
}

/** Shows a job's state in a badge. */
export function showState(badge: HTMLElement, state: JobStatus["state"] | "on" | "review" | undefined): void {
  badge.hidden = state === undefined;
  badge.className = `badge ${state === "running" || state === "on" ? "good" : state === "retrying" || state === "offline" ? "bad" : ""}`;
  if (state) say(badge, `job.${state}`);
}

/** Describes where a job runs and why it failed. A reason is translated by panel.NAME.reason.REASON. */
export function describeJob(name: string, job: JobStatus): Node[] {
  const reason = [`panel.${name}.reason.${job.reason}`, `job.reason.${job.reason}`].find(known);
  return [
    ...(job.error
      ? [text("p", reason ?? "job.failed", { class: "outcome bad" }), el("p", { class: "hint", lang: "en" }, job.error)]
      : []),
    ...(job.node ? [text("p", "job.node", { class: "hint" }, { node: job.node })] : []),
  ];
}

export interface SettingForm<Value> {
  /** The last segment of /api/v1/shoal/lives/{id}/NAME. */
  name: string;
  title: Key;
  hint?: Key;
  /** The names of the setting's checks, separated by spaces. Their states appear in the closed panel. */
  checks?: string;
  /** Set if the setting is one of the sources to choose from. */
  source?: boolean;
  /** The label of the button that saves the setting while it is off. */
  on?: Key;
  /** The label of the button that removes the setting. */
  off?: Key;
  /** A control's name should match its JSON field, so that the server's errors can point at it. */
  fields: Node[];
  /** Puts the saved value into the fields. It is null while the setting is off. */
  fill: (value: Value | null) => void;
  /** Returns the request body, or null to turn the setting off. It may throw a Mistake. */
  read: () => unknown;
  /** Describes the saved value in a few words. Without a description, the panel says On or Off. */
  describe?: (value: Value | null) => string | null | undefined;
  /** While this returns false, the panel is hidden unless the setting is on. */
  applies?: (studio: Studio) => boolean;
  /** Replaces the default status display. Called after every poll. */
  status?: (setting: Setting<Value>) => void;
}

const pollInterval = 1400; // ms

/** Creates a panel that loads, saves and removes a setting, and shows the status of its job. */
export function settingPanel<Value>({ uuid, studio }: Context, spec: SettingForm<Value>): Panel {
  const { name } = spec;
  const url = path`/api/v1/shoal/lives/${uuid}/${name}`;
  const status = el("div", { role: "status", class: "feature-status" });
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const save = text("button", "form.save", { type: "submit", class: "button strong" });
  const off = text("button", spec.off ?? "job.off", { type: "button", class: "button" });
  const form = el(
    "form",
    { class: "form", hidden: true },
    ...spec.fields,
    el("div", { class: "form-actions" }, save, off),
  );
  const { element, state, badge } = (spec.source ? sourceFrame : frame)(
    name,
    spec.title,
    ...(spec.hint ? [text("p", spec.hint, { class: "hint" })] : []),
    status,
    failure,
    form,
  );
  if (spec.checks) element.setAttribute("data-checks", spec.checks);
  let current: Setting<Value> | undefined;
  let saves = 0;
  let nextPoll = 0;

  function showSummary(): void {
    const isInUse = !!current?.value || element.hasAttribute("open");
    if (spec.applies) element.hidden = !isInUse && !spec.applies(studio);
    if (!state || !current) return;
    state.textContent = spec.describe?.(current.value) ?? (current.value ? "" : t("job.none"));
  }

  function draw(setting: Setting<Value>, fill: boolean): void {
    current = setting;
    if (fill) spec.fill(setting.value);
    form.hidden = false;
    say(save, (setting.value === null && spec.on) || "form.save");
    off.hidden = setting.value === null;
    const worst = (["retrying", "offline", "review", "starting", "running", "waiting"] as const).find((state) =>
      setting.status.some((job) => jobState(job) === state),
    );
    showSummary();
    const withoutJob = state?.textContent ? undefined : "on";
    showState(badge, setting.value === null ? undefined : (worst ?? withoutJob));
    if (spec.status) spec.status(setting);
    else refill(status, setting.status, () => setting.status.flatMap((job) => describeJob(name, job)));
  }

  async function poll(): Promise<void> {
    const before = saves;
    nextPoll = Infinity;
    try {
      const setting = await call<Setting<Value>>("GET", url);
      if (!current) showFailure(failure, undefined);
      if (saves === before) draw(setting, !current || (current.value === null && setting.value !== null));
    } catch (error) {
      if (current) reportOutage(error);
      else showFailure(failure, error);
    }
    nextPoll = performance.now() + pollInterval;
  }

  async function store(json: unknown): Promise<void> {
    const saved = await call<Setting<Value> | undefined>(
      json === null ? "DELETE" : "PUT",
      url,
      json === null ? {} : { json },
    );
    saves++;
    showFailure(failure, undefined);
    draw(saved ?? { value: null, status: [] }, true);
  }

  onSubmit(form, {
    done: "form.saved",
    send: async () => {
      try {
        await store(spec.read());
      } catch (error) {
        const field = error instanceof Failure ? error.fields[0] : undefined;
        const control = field && form.elements.namedItem(field);
        if (!field || !(control instanceof HTMLElement)) throw error;
        const key = `panel.${name}.invalid.${field.replace(/^.*\./, "")}`;
        throw new Mistake(control, known(key) ? key : "form.wrong");
      }
    },
  });
  off.addEventListener("click", async () => {
    try {
      await store(null);
      markSaved(form);
      for (const outcome of form.querySelectorAll(".form-actions .outcome")) hush(outcome);
      save.focus(); // the clicked button is now hidden
    } catch (error) {
      showFailure(failure, error);
    }
  });
  showSummary();
  return {
    element,
    active: () => !!current?.value,
    show: (latest) => {
      studio = latest;
      showSummary();
      // A setting that is off has a check's result if someone else has just turned it on.
      const mayBeOn = current?.value !== null || element.querySelector(".promise") !== null;
      if (studio.state !== "replay" && mayBeOn && performance.now() >= nextPoll) void poll();
    },
  };
}
