// The bell in the head of the pages: it leads to the notifications, and says how many are unread.
import { ignoreFailure } from "./api/call.ts";
import { countUnread } from "./api/notifications.ts";
import { el } from "./dom.ts";
import { label, number, plural, say } from "./i18n.ts";
import { icon } from "./icons.ts";
import "./words/site.ts";

/** Something was read on this page. */
export const wasRead = "shoal:read";

export interface Bell {
  node: HTMLElement;
  /** Asks how many there are. */
  look: () => Promise<void>;
}

export function bell(): Bell {
  const sum = el("span", { class: "bell-sum", "aria-hidden": "true", hidden: true });
  const link = el("a", { class: "button slim bell", id: "bell", href: "/my/notifications" }, icon("bell"), sum);
  label(link, "bell.none");
  const said = el("span", { class: "unseen", role: "status" });
  let known: number | undefined;
  const look = async () => {
    const n = await countUnread().catch(ignoreFailure); // what is shown stays
    if (n === undefined) return;
    sum.hidden = n === 0;
    sum.textContent = n > 99 ? "99+" : number(n);
    if (n === 0) label(link, "bell.none");
    else label(link, plural("bell", n), { n: number(n) });
    // Who hears the page is told of what is new, not of what was there when it came, nor that they have read it.
    if (known !== undefined && n > known) say(said, plural("bell", n), { n: number(n) });
    known = n;
  };
  document.addEventListener(wasRead, () => void look());
  return { node: el("div", { class: "bell-place" }, link, said), look };
}
