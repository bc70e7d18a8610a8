// Building blocks for the studio's panels: a collapsible frame, form fields and the state of a job.

import type { Studio } from "../api/studio.ts";
import { el } from "../dom.ts";
import { type Key, known, say } from "../i18n.ts";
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
