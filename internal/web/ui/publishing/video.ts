// The Publishing panel of a video's edit page.
import { type Destination, getDestinations } from "../api/publishing.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { keyed } from "../keyed.ts";
import { whileSeen } from "../pages/common.ts";
import { panel } from "../parts/panel.ts";
import { text } from "../studio/text.ts";
import "../words/publishing.ts";
import { badge, copyRow, pollInterval } from "./copy.ts";

export function publishingPanel(uuid: string): HTMLElement {
  const list = el("ul", { class: "rows" });
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const invitation = el("p", { hidden: true }, text("a", "publish.add", { href: "/my/publishing" }));
  const { element, state } = panel("publishing", "publish.heading", failure, invitation, list);
  const show = keyed<Destination>(
    list,
    ({ id }) => id,
    (to) => {
      const { node, update } = copyRow(to, uuid, el("a", { href: "/my/publishing" }, to.name), reload);
      return { node, update: (now) => update(now.videos[0]) };
    },
  );

  async function reload(): Promise<void> {
    const destinations = await getDestinations(uuid).catch((error) => showFailure(failure, error));
    if (!destinations) return;
    showFailure(failure, undefined);
    invitation.hidden = destinations.length > 0;
    show(destinations);
    const badges = destinations.flatMap(({ videos }) => videos.map(badge));
    state.replaceChildren(...(badges.length > 0 ? badges : [text("span", "publish.state.missed")]));
  }

  whileSeen(pollInterval, async () => {
    await reload();
    return Boolean(invitation.hidden);
  });
  return element;
}
