// The notices that invite the user to a crew.
import { answerInvitation } from "../api/crew.ts";
import type { Me } from "../api/session.ts";
import { button, outcome, words } from "../buttons.ts";
import { el, find } from "../dom.ts";
import "../words/crew.ts";

export function showInvitations(me: Me): void {
  for (const { id, accepted, channel } of me.crews ?? []) {
    if (accepted) continue;
    const result = outcome();
    const accept = button("crew.accept", "strong", result, async () => {
      await answerInvitation(channel.name, id, "accept");
      location.assign("/studio");
    });
    const decline = button("crew.decline", "", result, async () => {
      await answerInvitation(channel.name, id, "reject");
      notice.remove();
    });
    const text = words("p", "crew.invitation", { channel: channel.displayName });
    const actions = el("div", { class: "form-actions" }, accept, decline, result);
    const notice: HTMLElement = el("div", { class: "sheet crew-invitation" }, text, actions);
    find("#content").prepend(notice);
  }
}
