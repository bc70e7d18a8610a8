// The page of a channel (/c/NAME) or of an account (/a/NAME): its lives and its videos.
import { fallBackTo } from "../api/call.ts";
import { getUpcoming } from "../api/events.ts";
import { pathOf } from "../api/faces.ts";
import { getLives, privacy, type Live } from "../api/lives.ts";
import { getPlaylistsOf } from "../api/playlists.ts";
import { cardOf, getChannelsOf, getOwner, getVideosOf, type List, type Owner, type Video } from "../api/videos.ts";
import { cards, type Shown } from "../card.ts";
import { el, find } from "../dom.ts";
import { type Collection, collectionPath, describeCollection, getCollections } from "../event/collections.ts";
import { summarizeEvent } from "../event/summary.ts";
import { banner, face } from "../face.ts";
import { reportOutage } from "../failure-notice.ts";
import { showFailure } from "../failure.ts";
import { count, number, say } from "../i18n.ts";
import { pageOf, showPager } from "../pager.ts";
import { byRoom, groupByState, isOnAir } from "../rooms/state.ts";
import { showSubscribe } from "../subscribe.ts";
import { render } from "../text.ts";
import "../words/channel.ts";
import { nameTab, part, startPage, whileSeen } from "./common.ts";

const size = 24;
const every = 15_000; // ms

startPage();
const kind = part(1) === "a" ? "a" : "c";
find("#main").classList.toggle("one-channel", kind === "c");
const name = part(2);
/** "@host" of another instance's, as its name has it here. */
const host = name.includes("@") ? name.slice(name.indexOf("@")) : "";
const page = pageOf(location.search);

let owner: Owner | undefined;
let shown: Shown[] = [];
const showVideos = cards(find("#videos"));
const showUpcoming = cards(find("#upcoming-cards"));
let upcoming: Live[] = [];
let streams: Live[] = [];
let collections: Collection[] = [];

async function look(): Promise<void> {
  try {
    const [who, list, lives] = await Promise.all([owner ?? getOwner(kind, name), getVideosOf(kind, name, { start: (page - 1) * size, count: size }), getLives()]);
    if (page === 1) {
      const waiting = await getUpcoming(kind === "c" ? { channel: name } : { account: name }).catch(fallBackTo(upcoming));
      upcoming = groupByState(waiting).upcoming;
      if (kind === "c") streams = [...waiting, ...lives.filter((l) => l.channel?.name === name)];
    }
    if (!owner) await showOwner(who);
    owner = who;
    show(list, lives);
    showFailure(find("#failure"), undefined);
  } catch (e) {
    if (!owner) showFailure(find("#failure"), e, () => void look());
    else reportOutage(e);
  }
}

async function showOwner(who: Owner): Promise<void> {
  find("#owner-name").textContent = who.displayName;
  nameTab(who.displayName);
  find("#owner-face").replaceChildren(face({ ...who, avatar: pathOf(who.avatars, 200) }, "large"));
  const wide = pathOf(who.banners, innerWidth);
  find("#owner-banner").replaceChildren(...(wide ? [banner(wide)] : []));
  find("#owner-text").replaceChildren(...render(who.description ?? ""));
  const above = find("#owner-of");
  // Neither the same name again nor the first administrator's default name helps a guest.
  if (kind === "c" && who.ownerAccount && who.ownerAccount.displayName !== who.displayName) above.append(el("a", { href: `/a/${encodeURIComponent(who.ownerAccount.name + host)}` }, who.ownerAccount.displayName));
  if (host) above.append(` ${host}`);
  find<HTMLAnchorElement>("#feed").href = `/feeds/videos.xml?${kind === "c" ? "videoChannelName" : "accountName"}=${encodeURIComponent(name)}`;
  find<HTMLAnchorElement>("#podcast").href = `/feeds/podcast/videos.xml?videoChannelId=${who.id}`;
  find("#podcast-place").hidden = kind !== "c" || host !== "";
  find("#owner").hidden = false;
  const followers = find("#followers");
  followers.hidden = !who.followersCount;
  count(followers, "channel.followers", who.followersCount ?? 0);
  showSubscribe(find("#subscribe-place"), who.displayName, kind === "c" ? [name] : []);
  void showPlaylists().catch(reportOutage);
  if (kind === "c" && !host) void loadCollections().catch(reportOutage);
  if (kind !== "a") return;
  if (!host) say(above, "channel.account");
  const channels = (await getChannelsOf(name).catch(reportOutage)) ?? { data: [] };
  find("#owner-channels").replaceChildren(...channels.data.map((c) => el("li", {}, el("a", { class: "button slim", href: `/c/${encodeURIComponent(c.name + host)}` }, face({ ...c, avatar: pathOf(c.avatars) }), c.displayName))));
  find("#owner-channels").hidden = channels.data.length === 0;
  showSubscribe(find("#subscribe-place"), who.displayName, channels.data.map((c) => c.name + host));
}

async function loadCollections(): Promise<void> {
  const { data } = await getCollections({ channel: name, videoCount: 0 });
  collections = data.length > 1 ? data.filter((collection) => collection.kind !== "other") : [];
  showCollections();
}

function showCollections(): void {
  const links = collections.map((collection) => {
    const title = `${describeCollection(collection).title} (${number(collection.total)})`;
    return el("li", {}, el("a", { class: "button slim", href: collectionPath(collection) }, title));
  });
  find("#owner-collections").replaceChildren(...links);
  find("#owner-collections").hidden = links.length === 0;
}

function showDates(): void {
  find("#dates").textContent = summarizeEvent(streams).dates;
}

async function showPlaylists(): Promise<void> {
  const all = (await getPlaylistsOf(name, kind === "c")).filter((p) => p.privacy.id === privacy.public);
  find("#owner-playlists").replaceChildren(...all.map((p) => el("li", {}, el("a", { class: "button slim", href: `/w/p/${encodeURIComponent(p.uuid)}` }, `${p.displayName} (${number(p.videosLength)})`))));
  find("#owner-playlists").hidden = all.length === 0;
}

/** What is live now is told more exactly by the lives themselves. */
function show(list: List<Video>, lives: Live[]): void {
  const all = list.data.map((v) => ({ ...cardOf(v), ...(v.isLive ? lives.find((l) => l.uuid === v.uuid) : undefined) }));
  shown = [...all.filter(isOnAir).sort(byRoom), ...all.filter((v) => !isOnAir(v))];
  showVideos(shown);
  showUpcoming(upcoming);
  showDates();
  find("#upcoming").hidden = upcoming.length === 0;
  find("#videos-none").hidden = shown.length > 0;
  find("#videos-heading").parentElement!.hidden = shown.length === 0 && upcoming.length > 0;
  showPager(find("#pager"), page, size, list.total);
}

document.addEventListener("shoal:language", () => {
  showDates();
  showCollections();
  showVideos(shown);
  showUpcoming(upcoming);
});
whileSeen(every, look);
