// A channel's invitation links, on the Crew page.
import { call, failed } from "../api/call.ts";
import { crewLinksUrl } from "../api/crew.ts";
import type { Reply } from "../api/types.ts";
import { button, outcome, words } from "../buttons.ts";
import { copyField } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { onSubmit } from "../form.ts";
import { language, time } from "../i18n.ts";

type Link = Reply<"listCrewLinks">["links"][number];

export class CrewLinks {
  private readonly newest = find("#invitation");

  /** @param channel returns the handle of the chosen channel */
  constructor(private readonly channel: () => string) {
    const form = find<HTMLFormElement>("#link-form");
    form.addEventListener("change", () => this.hideNewest());
    onSubmit(form, {
      send: () => this.create(),
      explain: (failure) => (failed(failure, 422) ? { key: "crew.link.limit" } : undefined),
    });
  }

  async refresh(): Promise<void> {
    const channel = this.channel();
    const { links } = await call<Reply<"listCrewLinks">>("GET", crewLinksUrl(channel));
    if (channel !== this.channel()) return;
    find("#unused").hidden = links.length === 0;
    refill(find("#unused ul"), [links, language()], () => links.map((link) => this.row(channel, link)));
  }

  private hideNewest(): void {
    this.newest.hidden = true;
  }

  private async create(): Promise<void> {
    const channel = this.channel();
    const [{ qrCode }, { addressFor }] = await Promise.all([import("../qr.ts"), import("../share.ts")]);
    const { token } = await call<Reply<"createCrewLink">>("POST", crewLinksUrl(channel));
    const { origin } = new URL((await addressFor("")) ?? location.href);
    const url = `${origin}/invitation#${channel}/${token}`;
    this.newest.replaceChildren(copyField("crew.link", url), el("div", { class: "share-code" }, qrCode(url)));
    this.newest.hidden = false;
    find("button", this.newest).focus();
    await this.refresh();
  }

  private row(channel: string, { id, expiresAt }: Link): HTMLElement {
    const result = outcome();
    const withdraw = button("crew.link.withdraw", "", result, async () => {
      await call("DELETE", `${crewLinksUrl(channel)}/${id}`);
      this.hideNewest();
      find("#heading").focus(); // the row is about to be removed
      await this.refresh();
    });
    const expiry = words("span", "crew.link.expires", { time: time(new Date(expiresAt)) });
    return el("li", { class: "sheet" }, expiry, result, withdraw);
  }
}
