// The Publishing section of a video's edit page.
import { type Destination, getDestinations } from "../api/publishing.ts";
import { el } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { keyed } from "../keyed.ts";
import { whileSeen } from "../pages/common.ts";
import { text } from "../studio/text.ts";
import "../words/publishing.ts";
import { copyRow, pollInterval } from "./copy.ts";

export function publishingSection(uuid: string): HTMLElement {
  const list = el("ul", { class: "rows" });
  const failure = el("div", { class: "notice", role: "alert", hidden: true });
  const invitation = el("p", { hidden: true }, text("a", "publish.add", { href: "/my/publishing" }));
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
  }

  whileSeen(pollInterval, async () => {
    await reload();
    return Boolean(invitation.hidden);
  });
  return el("section", { id: "publishing", class: "sheet" }, text("h2", "publish.heading"), failure, invitation, list);
}
