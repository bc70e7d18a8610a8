// The one Save of a video's edit page. Each part is a request of its own and can fail, so their order
// makes sure that nobody sees what the whole Save would hide from them.
import { el, find } from "../dom.ts";
import { onSubmit } from "../form.ts";
import { hush, type Key, say, t } from "../i18n.ts";
import type { AccessPart, DetailsPart } from "./details.ts";
import type { EditorPart, MediaParts } from "./part.ts";
import "../words/my.ts";
import "../words/upload.ts";

interface Parts {
  details: DetailsPart;
  access: AccessPart;
  /** Returns the panels that have loaded. */
  media: () => MediaParts;
}

type Step = { name: Key; part: EditorPart; isStored?: boolean };

/** Lists the changed parts in the order in which they are stored. */
function pendingSteps({ details, access, media }: Parts): Step[] {
  const { captions, trim, thumbnail } = media();
  const all: [Key, EditorPart | undefined][] = [
    // Chapters and captions move with a trim, and lose what it removes.
    ["video.details", details],
    ["captions.heading", captions],
    ["video.trim", trim],
    ["video.poster", thumbnail], // a trim may drop the thumbnail
    ["video.privacy", access],
  ];
  return all.flatMap(([name, part]) => (part?.hasChanges() ? [{ name, part }] : []));
}

/** Says which steps a failed Save has stored, and which it has not. */
function showReport(report: HTMLElement, steps: Step[], isHidden: boolean): void {
  const line = (key: Key, saved: boolean) => {
    const names = steps.filter(({ isStored = false }) => isStored === saved).map(({ name }) => t(name));
    return names.length > 0 ? t(key, { names: names.join(", ") }) : "";
  };
  hush(report);
  report.textContent = [line("video.saved.some", true), line("form.unsaved.named", false)].join(" ").trim();
  if (!isHidden) return;
  const warning = el("span");
  say(warning, "video.saved.hidden");
  report.append(" ", warning);
}

/** @param onStored is called after a Save has stored anything, even if it then failed */
export function startSave(form: HTMLFormElement, parts: Parts, onStored: () => Promise<void>): void {
  const report = find("#save-report");
  const { details, access, media } = parts;

  async function send(): Promise<void> {
    hush(report);
    const steps = pendingSteps(parts);
    let isHidden = false;
    try {
      if (access.hasChanges()) await access.checkConflict();
      const stores = new Map<Step, () => Promise<void>>();
      for (const step of steps) stores.set(step, await step.part.prepare());
      isHidden = await access.restrict(media().trim?.restoresMedia() ?? false);
      for (const step of steps) step.isStored = step.part === access && !access.hasChanges();
      for (const [step, store] of stores) {
        await store();
        step.isStored = true;
      }
    } catch (error) {
      if (steps.length > 1) showReport(report, steps, isHidden);
      if (isHidden || steps.some(({ isStored }) => isStored)) await onStored();
      throw error;
    }
    await onStored();
  }

  onSubmit(form, { send, done: "form.saved", hasChanges: () => details.hasChanges() || access.hasChanges() });
  // An edit in a panel outdates the outcome, as one in the form does.
  find("#media-panels").addEventListener("input", () => form.dispatchEvent(new Event("input")));
  form.addEventListener("input", () => hush(report));
}
