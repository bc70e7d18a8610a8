// My account: name, password, channels.
import { namedControls } from "../edit/named-controls.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { panel } from "../parts/panel.ts";
import { reveal } from "../parts/reveal.ts";
import { summarize } from "../admin/summary.ts";
import { failed, path } from "../api/call.ts";
import { mine, ofChannel } from "../api/faces.ts";
import { changePassword, getMe, type Me, type MyChannel } from "../api/session.ts";
import { addChannel, deleteChannel } from "../api/videos.ts";
import { refreshTokens, showTokens } from "../automation/tokens.ts";
import { confirmed } from "../confirm.ts";
import { worded } from "../controls.ts";
import { el, find } from "../dom.ts";
import { face } from "../face.ts";
import { facePicker } from "../facepicker.ts";
import { explain } from "../failure.ts";
import { addReveal, field, Mistake, onSubmit } from "../form.ts";
import { say, type Key, t } from "../i18n.ts";
import { podcastSettings } from "../podcast.ts";
import { follow } from "../slug.ts";
import "../words/my.ts";
import { startMyPage } from "./common.ts";

type Named = Pick<MyChannel, "displayName" | "description">;

let me = await startMyPage();
if (me.crews) void import("../crew/invitations.ts").then((m) => m.showInvitations(me));

function showSummaries(): void {
  summarize("#profile", () => [me.account.displayName]);
  summarize("#picture", () => [me.account.avatar && t("summary.set")]);
  summarize("#change-password", () => [t(me.mustChange ? "summary.temporary" : "summary.set")], me.mustChange);
  summarize("#channels", () => me.channels.map((channel) => channel.displayName));
}

async function reloadMe(): Promise<Me> {
  me = (await getMe()) ?? me;
  showSummaries();
  return me;
}

// ---- profile

const profile = find<HTMLFormElement>("#profile-form");
say(find("#account-line"), "account.line", { name: me.username });
// The first account's username is generated, and logging in does not need it.
find("#account-line").hidden = me.username === "root";
startNameForm<Me>(profile, "/api/v1/users/me", me, ({ account }) => account);

/** Connects a form with a display name and a description. */
function startNameForm<Reply>(form: HTMLFormElement, url: string, reply: Reply, part: (reply: Reply) => Named, show?: (name: string) => void): void {
  const shared = new SharedForm<Reply, { displayName: string; description: string }>(form, {
    url,
    ...namedControls(form, ["displayName", "description"]),
    pick: (latest) => ({ displayName: part(latest).displayName, description: part(latest).description?.trim() ?? "" }),
    show: (latest) => show?.(part(latest).displayName),
  });
  shared.startWith(reply);
  const send = async () => {
    await shared.save();
    await reloadMe();
  };
  onSubmit(form, { send, done: "form.saved" });
}

find("#picture").append(
  facePicker({
    id: "account-picture",
    kind: "avatar",
    whose: mine,
    path: me.account.avatar ?? "",
    none: () => face(me.account, "large"),
    changed: async () => (await reloadMe()).account.avatar,
  }),
);

// ---- password

const password = find<HTMLFormElement>("#password-form");
field(password, "username").value = me.username;
addReveal(field(password, "current"));
addReveal(field(password, "new"));
find("#must-change").hidden = !me.mustChange;
if (me.mustChange) {
  reveal(password);
  field(password, "current").focus();
}
onSubmit(password, {
  send: async () => {
    const [current, next] = [field(password, "current"), field(password, "new")];
    if (current.value === next.value) throw new Mistake(next, "account.password.same");
    await changePassword(current.value, next.value);
    password.reset();
    void refreshTokens();
    find("#must-change").hidden = true;
    me.mustChange = false;
    showSummaries();
  },
  done: "account.password.done",
  // 401 cannot be the log-in here: the page has just been let in.
  explain: (f) => (failed(f, 401) || failed(f, 403) ? { key: "account.password.wrong" } : undefined),
});

// ---- channels

function editor(channel: MyChannel, alone: boolean): HTMLElement {
  const id = `channel-${channel.id}`;
  const named = (tag: "input" | "textarea", what: string, words: Key, value: string, attributes: Record<string, string | boolean>) => {
    const node = el(tag, { id: `${id}-${what}`, name: what, ...attributes });
    node.value = value;
    const name = el("label", { for: node.id });
    say(name, words);
    return el("div", { class: "form-row" }, name, node);
  };
  const save = el("button", { type: "submit", class: "button strong" });
  say(save, "form.save");
  const remove = el("button", { type: "button", class: "button danger", hidden: alone });
  say(remove, "channel.delete");
  const form = el(
    "form",
    { class: "form" },
    named("input", "displayName", "channel.display", channel.displayName, { maxlength: "120", required: true }),
    named("textarea", "description", "channel.description", channel.description ?? "", { rows: "2", maxlength: "1000" }),
    el("div", { class: "form-actions" }, save, remove),
  );
  const title = el("span", {}, channel.displayName);
  startNameForm(form, path`/api/v1/video-channels/${channel.name}`, channel, (latest) => latest, (name) => (title.textContent = name));
  remove.addEventListener("click", async () => {
    if (!(await confirmed({ title: "channel.delete.title", text: "channel.delete.text", args: { name: channel.displayName }, yes: "channel.delete" }))) return;
    try {
      await deleteChannel(channel.name);
      await refresh();
    } catch (e) {
      const { key, args } = explain(e);
      const said = find(".outcome", form);
      say(said, key, args);
      said.classList.add("bad");
    }
  });
  const link = el("a", { class: "button slim", href: `/c/${encodeURIComponent(channel.name)}` });
  say(link, "channel.see");
  const now = () => me.channels.find((c) => c.id === channel.id) ?? channel;
  const sign = el("span", {}, face(channel));
  const pictures = (["avatar", "banner"] as const).map((kind) => {
    const picker = facePicker({
      id: `${id}-${kind}`,
      kind,
      whose: ofChannel(channel.name),
      path: channel[kind] ?? "",
      ...(kind === "avatar" ? { none: () => face({ ...now(), avatar: "" }, "large") } : {}),
      changed: async () => {
        await reloadMe();
        sign.replaceChildren(face(now()));
        return now()[kind];
      },
    });
    return el("details", { class: "more" }, worded("summary", `face.${kind}`), picker);
  });
  const heading = el("span", { class: "setting-facts" }, sign, title);
  const { element, state } = panel(id, heading, link, form, ...pictures, podcastSettings(channel));
  state.textContent = channel.name;
  return el("li", { "data-channel": channel.name }, element);
}

function showChannels(): void {
  find("#channels").replaceChildren(...me.channels.map((c) => editor(c, me.channels.length < 2)));
}

async function refresh(): Promise<void> {
  await reloadMe();
  showChannels();
}

const channels = find<HTMLFormElement>("#channel-form");
follow(field(channels, "displayName"), field(channels, "name"));
onSubmit(channels, {
  send: async () => {
    await addChannel({
      name: field(channels, "name").value,
      displayName: field(channels, "displayName").value.trim(),
      description: field<HTMLTextAreaElement>(channels, "description").value,
    });
    channels.reset();
    await refresh();
  },
  done: "channel.added",
});
showChannels();
showTokens();
showSummaries();
