// Warns that a new stream could not run at the same time as the existing ones.
import { call, path } from "../api/call.ts";
import type { MyChannel } from "../api/session.ts";
import type { Reply } from "../api/types.ts";
import { find } from "../dom.ts";
import { reportOutage } from "../failure-notice.ts";
import { number } from "../i18n.ts";
import { text } from "../studio/text.ts";
import "../words/crew.ts";

export function warnOfLimit(choice: HTMLSelectElement, channels: MyChannel[], admin: boolean): void {
  const notice = find("#create-limit");
  async function check(): Promise<void> {
    const index = choice.selectedIndex;
    const url = path`/api/v1/shoal/video-channels/${channels[index]?.name ?? ""}/stream-limit`;
    const reply = await call<Reply<"getStreamLimit">>("GET", url).catch(reportOutage);
    if (index !== choice.selectedIndex) return;
    notice.hidden = !reply || reply.streams < reply.limit;
    if (!reply) return;
    const args = { limit: number(reply.limit), n: number(reply.streams + 1) };
    const remedy = admin
      ? text("a", "rooms.limit.raise", { href: "/admin/limits#max-user" })
      : text("span", "rooms.limit.ask");
    if (reply.reason === "memory") notice.replaceChildren(text("span", "rooms.limit.memory", {}, args));
    else notice.replaceChildren(text("span", "rooms.limit", {}, args), " ", remedy);
  }
  choice.addEventListener("change", check);
  void check();
}
