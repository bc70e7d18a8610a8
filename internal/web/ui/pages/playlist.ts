// A playlist (/w/p/UUID): its videos in their order; whose it is changes it here.
import { path } from "../api/call.ts";
import { pathOf } from "../api/faces.ts";
import { type PlaylistChange, deletePlaylist, getElements, getPlaylist, moveIn, removeFrom, type Element, type Playlist } from "../api/playlists.ts";
import { getMe, knownSession } from "../api/session.ts";
import { cardOf } from "../api/videos.ts";
import { button, outcome, words } from "../buttons.ts";
import { picture } from "../card-picture.ts";
import { badge } from "../card.ts";
import { copyButton } from "../clipboard.ts";
import { confirmed } from "../confirm.ts";
import { fullTitle } from "../dated-title.ts";
import { el, find } from "../dom.ts";
import { SharedForm } from "../edit/shared-form.ts";
import { face } from "../face.ts";
import { showFailure } from "../failure.ts";
import { onSubmit } from "../form.ts";
import { count, label, say } from "../i18n.ts";
import { pageOf, showPager } from "../pager.ts";
import { PlaylistForm } from "../playlistform.ts";
import { queued } from "../order.ts";
import { discardUnsaved } from "../parts/unsaved.ts";
import { nameOf } from "../save.ts";
import { render } from "../text.ts";
import "../words/playlists.ts";
import { nameTab, part, startPage } from "./common.ts";

const size = 50;

startPage();
const ref = part(3);
const page = pageOf(location.search);
let playlist: Playlist;
let mine = false;

function row(e: Element, total: number): HTMLElement {
  const said = outcome();
  const actions: HTMLElement[] = [];
  if (mine) {
    const move = (key: "playlists.up" | "playlists.down", after: number, sign: string) => {
      const node = button(key, "slim", said, async () => {
        await moveIn(playlist.id, e.position, after);
        await show();
        const again = document.querySelector<HTMLElement>(`[data-element="${e.id}"] [data-move="${key}"]`);
        (again ?? document.querySelector<HTMLElement>(`[data-element="${e.id}"] button`))?.focus();
      });
      label(node, key, { name: e.video?.name ?? "" });
      node.replaceChildren(el("span", { "aria-hidden": "true" }, sign));
      delete node.dataset["t"];
      node.dataset["move"] = key;
      return node;
    };
    if (e.position > 1) actions.push(move("playlists.up", e.position - 2, "↑"));
    if (e.position < total) actions.push(move("playlists.down", e.position + 1, "↓"));
    const remove = button("playlists.remove", "slim", said, async () => {
      await removeFrom(playlist.id, e.id);
      await show();
      find("#videos-heading").focus(); // the button is gone
    });
    actions.push(remove);
  }
  const v = e.video;
  const text = v
    ? el(
        "div",
        { class: "row-text" },
        el("a", { class: "row-name", href: queued(e, playlist.uuid) }, fullTitle(v)),
        el("p", { class: "facts" }, badge(cardOf(v)), el("span", {}, [v.channel.displayName, v.isLocal === false && v.channel.host].filter(Boolean).join(" · "))),
      )
    : el("div", { class: "row-text" }, words("p", "playlists.hidden", undefined, "hint"));
  return el(
    "li",
    { class: "row", "data-element": String(e.id) },
    el("span", { class: "row-picture", "aria-hidden": "true" }, v && (picture(cardOf(v)) as HTMLElement)),
    text,
    el("div", { class: "actions" }, ...actions, said),
  );
}

async function show(): Promise<void> {
  const { total, data } = await getElements(ref, { start: (page - 1) * size, count: size });
  find("#videos").replaceChildren(...data.map((e) => row(e, total)));
  find("#videos-none").hidden = total > 0;
  count(find("#videos-count"), "playlists.videos", total);
  showPager(find("#pager"), page, size, total);
  const first = data.find((e) => e.video && !e.video.mediaMissing);
  find("#play").hidden = !first;
  if (first?.video) find<HTMLAnchorElement>("#play").href = queued(first, playlist.uuid);
}

function showName(): void {
  find("#name").replaceChildren(nameOf(playlist));
  nameTab(find("#name").textContent ?? "");
  find("#description").replaceChildren(...render(playlist.description ?? ""));
  find("#embed-code").replaceChildren(playlist.privacy.id === 3 ? "" : copyButton(embedCode, "playlists.embed"));
}

function embedCode(): string {
  const src = `${location.origin}/video-playlists/embed/${playlist.uuid}`;
  return el("iframe", { width: "560", height: "315", src, title: playlist.displayName, allow: "autoplay; fullscreen; picture-in-picture" }).outerHTML;
}

async function begin(): Promise<void> {
  try {
    playlist = await getPlaylist(ref);
    const { ownerAccount: owner, videoChannel: channel } = playlist;
    const away = playlist.isLocal === false;
    const handle = (of: { name: string; host?: string }) => encodeURIComponent(away ? `${of.name}@${of.host ?? ""}` : of.name);
    mine = !away && knownSession()?.account === owner.name;
    showName();
    const [href, whose] = channel ? [`/c/${handle(channel)}`, channel] : [`/a/${handle(owner)}`, owner];
    find("#whose").replaceChildren(face({ ...whose, avatar: pathOf(whose.avatars) }), el("a", { href }, whose.displayName));
    await show();
    find("#playlist").hidden = false;
    showFailure(find("#failure"), undefined);
    if (mine && playlist.type.id !== 2) await startChange();
  } catch (e) {
    showFailure(find("#failure"), e, () => void begin());
  }
}

async function startChange(): Promise<void> {
  const me = await getMe();
  if (!me) return;
  const form = find<HTMLFormElement>("#playlist-form");
  const asked = new PlaylistForm(form, me.channels);
  const shared = new SharedForm<Playlist, PlaylistChange>(form, {
    url: path`/api/v1/video-playlists/${playlist.id}`,
    pick: ({ displayName, description, privacy, videoChannel }) => ({
      displayName,
      description: description ?? "",
      privacy: privacy.id as PlaylistChange["privacy"],
      videoChannelId: videoChannel?.id ?? null,
    }),
    fill: (value) => asked.fill(value),
    read: () => asked.value,
    show: (latest) => {
      playlist = latest;
      showName();
    },
  });
  shared.startWith(playlist);
  onSubmit(form, { send: () => shared.save(), done: "form.saved" });
  const said = outcome();
  const remove = button("playlists.delete", "danger", said, async () => {
    if (!(await confirmed({ title: "playlists.delete.title", text: "playlists.delete.text", args: { name: playlist.displayName }, yes: "playlists.delete" }))) return;
    await deletePlaylist(playlist.id);
    discardUnsaved();
    location.assign("/my/playlists");
  });
  find(".form-actions", form).append(remove, said);
  find("#change").hidden = false;
}

document.addEventListener("shoal:language", () => say(find("#videos-heading"), "playlists.order"));
void begin();
