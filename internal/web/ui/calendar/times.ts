// The fields for the times of a repeating stream.
import { el, find } from "../dom.ts";
import { text } from "../studio/text.ts";
import { ruleEditor } from "./editor.ts";
import { describeRule, type Rule } from "./rule.ts";

const maxTimes = 20;

export class Times {
  private readonly list = el("div", { class: "when-times" });
  private readonly add = text("button", "calendar.add", { type: "button", class: "button slim", id: "add-time" });
  readonly element = el("div", { class: "when-repeat" }, this.list, this.add);
  private readonly readers = new Map<HTMLDetailsElement, () => Rule>();

  constructor() {
    this.add.addEventListener("click", () => find("select", this.append()).focus());
  }

  fill(rules: Rule[]): void {
    this.readers.clear();
    this.list.replaceChildren();
    for (const rule of rules) this.append(rule);
    if (rules.length === 0) this.append();
    for (const entry of this.readers.keys()) entry.open = rules.length < 2;
  }

  /** May throw a Mistake. */
  read(): Rule[] {
    return [...this.readers.values()].map((read) => read());
  }

  startField(index: number): HTMLElement {
    return find("[name=start]", this.list.children[index] ?? this.list);
  }

  private append(rule?: Rule): HTMLElement {
    const editor = ruleEditor(rule ?? { days: [], start: "10:00", end: "11:00" });
    const remove = text("button", "panel.schedule.remove", { type: "button", class: "button slim danger" });
    const summary = rule ? el("summary", {}, describeRule(rule)) : text("summary", "when.newTime");
    const entry = el("details", { open: true }, summary, el("div", { class: "form" }, ...editor.fields, remove));
    remove.addEventListener("click", () => {
      entry.dispatchEvent(new Event("input", { bubbles: true }));
      entry.remove();
      this.readers.delete(entry);
      this.add.hidden = false;
      this.add.focus();
      // A single time has no heading to open it with.
      for (const other of this.readers.keys()) other.open ||= this.readers.size === 1;
    });
    this.readers.set(entry, editor.read);
    this.list.append(entry);
    this.add.hidden = this.readers.size >= maxTimes;
    return entry;
  }
}
