// One account or folder on the Publishing page.
import { path } from "../api/call.ts";
import { type Copy, type Destination, disconnect, publishingUrl, withdraw } from "../api/publishing.ts";
import { store } from "../api/revision.ts";
import { button, outcome } from "../buttons.ts";
import { confirmed } from "../confirm.ts";
import { el, find, refill } from "../dom.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { onSubmit } from "../form.ts";
import { type Kept, keyed } from "../keyed.ts";
import { row, text } from "../studio/panel.ts";
import "../words/publishing.ts";
import { copyRow } from "./copy.ts";
import { loginForm } from "./login.ts";

interface Channel {
  id: number;
  displayName: string;
}

type Reload = () => Promise<void>;

/** Disconnects after a warning that the copies are then out of reach. Resolves to false if the user declines. */
async function askAndDisconnect(to: Destination): Promise<boolean> {
  const removal = el("input", { type: "checkbox", id: "remove-copies", "aria-describedby": "remove-copies-hint" });
  const offer = el(
    "div",
    {},
    el("div", { class: "check" }, removal, text("label", "publish.disconnect.remove", { for: removal.id })),
    text("p", "publish.disconnect.remove.hint", { class: "hint", id: "remove-copies-hint" }),
  );
  const agreed = await confirmed({
    title: "publish.disconnect",
    text: "publish.disconnect.text",
    args: { name: to.name },
    yes: "publish.disconnect",
    details: to.orphaned || to.leaving ? undefined : offer,
  });
  if (agreed) await (removal.checked ? withdraw(to.id) : disconnect(to.id));
  return agreed;
}

function settingsForm(to: Destination, channels: Channel[], reload: Reload): HTMLElement {
  const options = to.channels.map(({ id, displayName }) =>
    el("option", { value: String(id), selected: id === to.channelId }, displayName),
  );
  const remoteChannel = el("select", { name: "channelId" }, ...options);
  const choices = channels.map(({ id, displayName }) => {
    const box = el("input", { type: "checkbox", id: `automatic-${to.id}-${id}`, checked: to.automatic.includes(id) });
    return { id, box, node: el("div", { class: "check" }, box, el("label", { for: box.id }, displayName)) };
  });
  const result = outcome();
  const leave = button("publish.disconnect", "disconnect", result, async () => {
    if (!(await askAndDisconnect(to))) return;
    await reload();
    find("#heading").focus();
  });
  if (to.orphaned || to.leaving) {
    const notice = text("p", to.orphaned ? "publish.orphaned" : "publish.leaving", { class: "notice" });
    return el("div", { class: "form" }, notice, el("div", { class: "form-actions" }, leave, result));
  }
  const save = text("button", "form.save", { type: "submit", class: "button strong" });
  const form = el(
    "form",
    { class: "form remote-settings" },
    options.length > 0 && row("publish.channel", remoteChannel),
    el("fieldset", { class: "choices" }, text("legend", "publish.automatic"), ...choices.map(({ node }) => node)),
    el("div", { class: "form-actions" }, save, leave, result),
  );
  const shared = new SharedForm<{ destinations: Destination[] }, { channelId: number; automatic: number[] }>(form, {
    url: publishingUrl,
    put: (json, revision) => store(publishingUrl + path`/${to.id}`, json, revision),
    pick: ({ destinations }) => {
      const { channelId = 0, automatic } = destinations.find(({ id }) => id === to.id) ?? to;
      return { channelId, automatic };
    },
    fill: ({ channelId, automatic }) => {
      if (channelId) remoteChannel.value = String(channelId);
      for (const { id, box } of choices) box.checked = automatic.includes(id);
    },
    read: () => ({
      channelId: Number(remoteChannel.value),
      automatic: choices.filter(({ box }) => box.checked).map(({ id }) => id),
    }),
    body: (value) => value,
  });
  shared.startWith({ destinations: [to] });
  onSubmit(form, { done: "form.saved", send: () => shared.save().then(reload) });
  return form;
}

export function destinationCard(to: Destination, channels: Channel[], reload: Reload): Kept<Destination> {
  const heading = el("h2", { id: `destination-${to.id}`, tabindex: "-1" }, to.name);
  const expired = el(
    "div",
    { class: "form expired" },
    text("p", "publish.reason.login", { class: "notice", role: "alert" }),
    loginForm(() => reload().then(() => heading.focus()), to),
  );
  const settings = el("div");
  const list = el("ul", { class: "rows" });
  const showCopies = keyed<Copy>(
    list,
    (copy) => copy.uuid,
    ({ uuid, name }) =>
      copyRow(to, uuid, el("a", { href: to.orphaned ? undefined : `/my/videos/${uuid}` }, name), reload),
  );
  return {
    node: el(
      "section",
      { class: "sheet destination", "aria-labelledby": heading.id },
      heading,
      el("p", { class: "hint" }, text("span", `publish.kind.${to.kind}`), " · ", to.url),
      expired,
      settings,
      !to.orphaned && el("p", {}, text("a", "publish.choose", { href: "/my/videos" })),
      list,
    ),
    update: (now) => {
      expired.hidden = !now.expired;
      refill(settings, [now.channels, now.leaving], () => [settingsForm(now, channels, reload)]);
      showCopies(now.videos);
    },
  };
}
