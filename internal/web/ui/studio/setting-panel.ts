// The panel of a per-stream setting.
import { Failure, path } from "../api/call.ts";
import { getRevised, store, update } from "../api/revision.ts";
import type { Studio } from "../api/studio.ts";
import { el, refill } from "../dom.ts";
import { SharedFields } from "../edit/shared-fields.ts";
import { showFailure } from "../failure.ts";
import { reportOutage } from "../failure-notice.ts";
import { Mistake, onSubmit } from "../form.ts";
import { hush, type Key, known, say, t } from "../i18n.ts";
import { markSaved } from "../parts/form-edits.ts";
import {
  type Context,
  describeJob,
  frame,
  jobState,
  type Panel,
  type Setting,
  showState,
  sourceFrame,
  text,
} from "./panel.ts";

/** Form is the value as the fields hold it, if that differs from the Value in replies. */
export interface SettingForm<Value, Form = Value> {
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
  fill: (value: Form | null) => void;
  /** Returns the request body, or null to turn the setting off. It may throw a Mistake. */
  read: () => object | null;
  /** Converts a saved value for fill, and the result of read for the request. */
  convert?: { toForm: (value: Value) => Form; toBody: (form: Form) => unknown };
  /** As in Fields. */
  secrets?: readonly string[];
  redraws?: boolean;
  /** Describes the saved value in a few words. Without a description, the panel says On or Off. */
  describe?: (value: Value | null) => string | null | undefined;
  /** While this returns false, the panel is hidden unless the setting is on. */
  applies?: (studio: Studio) => boolean;
  /** Replaces the default status display. Called after every poll. */
  status?: (setting: Setting<Value>) => void;
}

const pollInterval = 1400; // ms

/** Creates a panel that loads, saves and removes a setting, and shows the status of its job. */
export function settingPanel<Value, Form = Value>({ uuid, studio }: Context, spec: SettingForm<Value, Form>): Panel {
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
  const { fill, secrets, redraws, convert } = spec;
  const fields = new SharedFields(form, { fill, read: () => spec.read() as Form | null, secrets, redraws });
  const toForm = ({ value }: Setting<Value>) => (value && convert ? convert.toForm(value) : value) as Form | null;

  function showSummary(): void {
    const isInUse = !!current?.value || element.hasAttribute("open");
    if (spec.applies) element.hidden = !isInUse && !spec.applies(studio);
    if (!state || !current) return;
    state.textContent = spec.describe?.(current.value) ?? (current.value ? "" : t("job.none"));
  }

  function draw(setting: Setting<Value>): void {
    current = setting;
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
      const { reply, revision } = await getRevised<Setting<Value>>(url);
      if (!current) showFailure(failure, undefined);
      if (saves === before) {
        fields.follow(toForm(reply), revision);
        draw(reply);
      }
    } catch (error) {
      if (current) reportOutage(error);
      else showFailure(failure, error);
    }
    nextPoll = performance.now() + pollInterval;
  }

  /** Leaves out what only replies have. */
  function toBody(value: Form): unknown {
    if (convert) return convert.toBody(value);
    return Object.fromEntries(Object.keys(spec.read() ?? {}).map((key) => [key, Reflect.get(Object(value), key)]));
  }

  async function submit(mine: Form | null): Promise<void> {
    const saved = await update(url, async (latest: Setting<Value>, revision) => {
      const value = fields.resolve(mine, toForm(latest), revision);
      if (value && !mine) return latest; // the user has entered nothing, and someone else has turned it on
      return store<Setting<Value> | undefined>(url, value && toBody(value), revision);
    });
    const setting = saved ?? { value: null, status: [] };
    saves++;
    showFailure(failure, undefined);
    fields.reset(toForm(setting));
    draw(setting);
  }

  onSubmit(form, {
    done: "form.saved",
    send: async () => {
      try {
        await submit(fields.read());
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
      await submit(null);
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
      if (studio.state !== "replay" && (mayBeOn || element.hasAttribute("open")) && performance.now() >= nextPoll)
        void poll();
    },
  };
}
