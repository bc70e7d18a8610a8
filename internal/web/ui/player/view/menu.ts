// The control bar's menu of rarely used buttons.
import { el } from "../../dom.ts";
import { label } from "../../i18n.ts";
import { icon } from "../../icons.ts";

export class MoreMenu {
  readonly button = el("button", { type: "button", class: "control more-options" }, icon("more"));
  private readonly list = el("div", { class: "player-menu" });
  readonly root = el("div", {}, this.button, this.list);

  /** Each item is shown with its aria-label. */
  constructor(...items: HTMLElement[]) {
    label(this.button, "player.more");
    this.list.append(...items);
    this.setOpen(false);
    this.button.addEventListener("click", () => this.setOpen(!!this.list.hidden));
    this.list.addEventListener("click", () => this.close());
    this.root.addEventListener("keydown", (event) => {
      if (event.key === "Escape") this.close();
    });
    for (const type of ["pointerdown", "focusin"]) {
      document.addEventListener(type, (event) => {
        if (!event.composedPath().includes(this.root)) this.setOpen(false);
      });
    }
  }

  private close(): void {
    if (!this.list.hidden) this.button.focus({ preventScroll: true });
    this.setOpen(false);
  }

  private setOpen(open: boolean): void {
    this.list.hidden = !open;
    this.button.setAttribute("aria-expanded", String(open));
  }
}
