// Recent titles and links for other players, below the radio view.
import { query } from "../api/call.ts";
import type { Live } from "../api/lives.ts";
import { copyField } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { type Key, language, say, time } from "../i18n.ts";
import "../words/radio.ts";
import { cover } from "./cover.ts";
import { coverUrl, listenUrl, type Played, type Titles } from "./listen.ts";

export function showDetails(root: HTMLElement, live: Live | undefined, titles: Titles | undefined): void {
  // The sections are refilled separately, so that a new title does not take the focus from a link.
  const recent = find("#radio-recent", root);
  const links = find(".radio-links", root);
  const episodes = find("#past-shows", root);
  recent.hidden = !titles?.recent.length;
  links.hidden = !titles;
  // A station's page can be the site's front page, so it has to lead to the episodes.
  const channel = live?.permanent && !live.host ? live.channel?.name : undefined;
  episodes.hidden = !channel;
  refill(episodes, [channel], () => (live && channel ? [pastShows(live.uuid, channel)] : []));
  if (!live || !titles) return;
  refill(recent, [titles.recent, language()], () => [
    text("h2", "radio.recent"),
    el("ol", {}, ...titles.recent.map((played) => row(live, played))),
  ]);
  // Access tokens change with every reply of the API, and the earlier ones stay valid.
  refill(links, [live.uuid, live.privacy, titles.mount], () => otherPlayers(live, titles));
}

function row(live: Live, played: Played): HTMLElement {
  const artist = played.artist ? el("small", {}, played.artist) : undefined;
  return el(
    "li",
    {},
    cover(played.cover && coverUrl(live, played.cover, true)),
    el("span", { class: "radio-track", dir: "auto" }, played.title ?? played.text, artist),
    el("time", { datetime: played.at }, time(new Date(played.at))),
  );
}

function pastShows(stream: string, channel: string): HTMLElement {
  const link = el("a", { class: "button", href: `/archive${query({ stream, channel })}` });
  say(link, "radio.episodes");
  return link;
}

function otherPlayers(live: Live, { plainUrl, mount }: Titles): HTMLElement[] {
  const url = listenUrl(live, "", mount);
  const playlist = (extension: string, key: Key) => {
    const link = el("a", {
      class: "button",
      href: listenUrl(live, extension, mount).href,
      download: `${live.name}${extension}`,
    });
    say(link, key);
    return link;
  };
  return [
    text("h2", "radio.players"),
    copyField("radio.url", url.href),
    ...(url.protocol === "https:" && !url.search && plainUrl.startsWith("http:")
      ? [copyField("radio.url.plain", plainUrl)]
      : []),
    ...(url.search ? [text("p", "radio.expires")] : []),
    el("p", { class: "radio-playlists" }, playlist(".m3u", "radio.m3u"), playlist(".pls", "radio.pls")),
  ];
}

function text(tag: "h2" | "p", key: Key): HTMLElement {
  const node = el(tag);
  say(node, key);
  return node;
}
