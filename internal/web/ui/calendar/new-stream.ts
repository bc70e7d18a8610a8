// The question "When?" in the form for a new stream.
import { find } from "../dom.ts";
import { say } from "../i18n.ts";
import { panel } from "../parts/panel.ts";
import { defaultPlan, type Plan } from "./plan.ts";
import { WhenFields } from "./when.ts";

export class NewStreamWhen {
  readonly fields = new WhenFields();
  private readonly panel = panel("panel-when", "when.title", this.fields.element);

  constructor() {
    find("#create-when").append(this.panel.element);
    this.fields.element.addEventListener("change", () => this.showState());
    this.showState();
  }

  /** Returns to starting by hand. */
  reset(settings: Partial<Plan>): void {
    this.fields.fill({ ...defaultPlan, ...settings });
    this.showState();
  }

  private showState(): void {
    say(this.panel.state, `when.${this.fields.mode}`);
  }
}
