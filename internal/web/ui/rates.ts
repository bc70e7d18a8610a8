// Whether one likes a video: two buttons for who is logged in, a number for everybody.
import { fallBackTo } from "./api/call.ts";
import { getRating, rate, type Rating, type Spoken, type Talk } from "./api/comments.ts";
import { knownSession } from "./api/session.ts";
import { el } from "./dom.ts";
import { reportFailure } from "./failure-notice.ts";
import { count, label, number } from "./i18n.ts";
import { icon } from "./icons.ts";
import "./words/comments.ts";

export class Rates {
  private mine: Rating = "none";
  private readonly numbers = { like: 0, dislike: 0 };

  constructor(private readonly place: HTMLElement) {}

  async start(of: Spoken, { likes, dislikes }: Talk): Promise<void> {
    Object.assign(this.numbers, { like: likes, dislike: dislikes });
    if (!knownSession()) {
      this.place.hidden = !likes;
      const words = el("span", { class: "hint" });
      count(words, "rate.likes", likes);
      this.place.replaceChildren(words);
      return;
    }
    this.mine = await getRating(of).catch(fallBackTo("none" as const));
    const buttons = [this.button(of, "like"), this.button(of, "dislike")];
    this.place.replaceChildren(...buttons.map((b) => b.node));
    this.place.hidden = false;
    for (const b of buttons) b.show();
    this.showAll = () => buttons.forEach((b) => b.show());
  }

  private showAll = (): void => undefined;

  private button(of: Spoken, kind: "like" | "dislike"): { node: HTMLElement; show: () => void } {
    const figure = el("span");
    const node = el("button", { type: "button", class: "button", id: `rate-${kind}` }, icon(kind), figure);
    label(node, `rate.${kind}`);
    const show = () => {
      node.setAttribute("aria-pressed", String(this.mine === kind));
      figure.textContent = this.numbers[kind] > 0 ? number(this.numbers[kind]) : "";
    };
    node.addEventListener("click", async () => {
      const before = this.mine;
      this.change(before === kind ? "none" : kind);
      try {
        await rate(of, this.mine);
      } catch (error) {
        this.change(before);
        reportFailure(error);
      }
    });
    return { node, show };
  }

  private change(to: Rating): void {
    if (this.mine !== "none") this.numbers[this.mine]--;
    if (to !== "none") this.numbers[to]++;
    this.mine = to;
    this.showAll();
  }
}
