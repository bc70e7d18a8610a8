// The owner's Share panel: QR code, short links, poster, embed code and HLS URL.
import { privacy } from "../api/lives.ts";
import { addLink, removeLink, type ShortLink } from "../api/sharing.ts";
import { copyButton, copyField } from "../clipboard.ts";
import { confirmed } from "../confirm.ts";
import { button, checkbox, worded } from "../controls.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { onSubmit } from "../form.ts";
import { label, say } from "../i18n.ts";
import { panel } from "../parts/panel.ts";
import { qrCode } from "../qr.ts";
import { embedCode, loadShareable, type Shareable } from "./links.ts";
import "../words/my.ts";
import "../words/share.ts";

/** Fills the section that contains #code and #code-hint. */
export class SharePanel {
  private readonly access = checkbox("share.access", "share-access");
  private readonly consent = checkbox("share.consent", "share-consent");
  private readonly name = el("input", {
    id: "share-name",
    maxlength: "48",
    autocapitalize: "none",
    spellcheck: "false",
    "aria-describedby": "share-name-hint",
  });
  private readonly poster = worded("a", "share.poster", { id: "share-poster", class: "button" });
  private readonly list = el("ul", { id: "share-links", class: "share-links" });
  private readonly fields = el("div", { id: "share-fields", class: "share-more" });
  private readonly failure = el("div", { class: "notice", role: "alert", hidden: true });
  /** Hidden until the first reply, because the QR code above would move it under the user's finger. */
  private readonly controls = el("div", { class: "share-more", hidden: true });
  private shown: Shareable | undefined;
  private latestRequest: Promise<Shareable> | undefined;

  /** @param onLink receives the link for guests and the URL of the poster */
  constructor(
    private readonly uuid: string,
    private readonly onLink?: (url: string, poster: string) => void,
  ) {
    const hint = worded("p", "share.name.hint", { id: "share-name-hint", class: "hint" });
    const form = el(
      "form",
      { id: "share-form", class: "form" },
      el("div", { class: "form-row" }, worded("label", "share.name", { for: this.name.id }), this.name, hint),
      this.consent.row,
      el("div", { class: "form-actions" }, button("share.add", "share-add", "submit")),
    );
    onSubmit(form, {
      send: async () => {
        await addLink(uuid, this.name.value.trim(), this.consent.input.checked);
        form.reset();
        await this.refresh();
      },
      done: "share.added",
    });
    this.access.row.hidden = this.consent.row.hidden = true;
    this.access.input.addEventListener("change", () => this.show());
    const more = el("details", { id: "share-more", class: "more" }, worded("summary", "share.more"), this.fields);
    this.controls.append(this.failure, this.access.row, el("p", {}, this.poster), form, this.list, more);
    find("#code-hint").after(this.controls);
  }

  /** Call it at first, and whenever the video's privacy or state may have changed. */
  async refresh(): Promise<void> {
    const request = loadShareable(this.uuid);
    this.latestRequest = request;
    try {
      const shareable = await request;
      if (request !== this.latestRequest) return; // it may lack a link that was just added
      this.shown = shareable;
      showFailure(this.failure, undefined);
      this.show();
    } catch (e) {
      showFailure(this.failure, e, () => void this.refresh());
    }
    this.controls.hidden = false;
  }

  private show(): void {
    if (!this.shown) return;
    const { live, links, path, access, origin } = this.shown;
    const fragment = this.access.input.checked ? access : "";
    const base = origin ?? location.origin;
    const url = base + path + fragment;
    const text = el("code", { class: "field-text", tabindex: "0" }, url);
    find("#code").replaceChildren(...(origin ? [qrCode(url), text, copyButton(() => url, "copy.link")] : []));
    say(find("#code-hint"), origin ? "qr.hint" : "qr.local");
    this.access.row.hidden = access === "";
    this.consent.row.hidden = live.privacy === privacy.public;
    this.poster.href = `/poster/${live.uuid}${fragment ? "?access" : ""}`;
    this.onLink?.(url, this.poster.href);
    this.list.replaceChildren(...links.map((link) => this.row(link)));
    this.list.hidden = links.length === 0;
    const hls = live.vodUrl || live.classicUrl;
    this.fields.replaceChildren(
      copyField("share.embed", embedCode(`${base}/videos/embed/${live.uuid}${fragment}`, live.name)),
    );
    if (hls)
      this.fields.append(
        copyField("share.hls", base + hls),
        worded("p", hls.includes("?") ? "share.hls.token" : "share.hls.hint", { class: "hint" }),
      );
  }

  private row({ name, path, active }: ShortLink): HTMLElement {
    const remove = worded("button", "share.remove", { type: "button", class: "button slim" });
    label(remove, "share.remove.named", { path });
    remove.addEventListener("click", async () => {
      if (
        !(await confirmed({
          title: "share.remove.named",
          text: "share.remove.text",
          args: { path },
          yes: "share.remove",
        }))
      )
        return;
      try {
        await removeLink(this.uuid, name);
        this.name.focus();
        await this.refresh();
      } catch (e) {
        showFailure(this.failure, e);
      }
    });
    return el("li", {}, el("code", {}, path), remove, !active && worded("p", "share.inactive", { class: "hint" }));
  }
}

/** Appends a closed Share panel to a group that is in the page. Its state is the short link. */
export function addSharePanel(group: HTMLElement, uuid: string): SharePanel {
  const code = el("div", { id: "code", class: "share-code" });
  const { element, state } = panel("share-panel", "video.share", code, el("p", { id: "code-hint", class: "hint" }));
  group.append(element);
  const sharing = new SharePanel(uuid, (url) => {
    const { pathname } = new URL(url);
    state.replaceChildren(pathname.startsWith("/s/") ? pathname : worded("span", "video.share.none"));
  });
  void sharing.refresh();
  return sharing;
}
