// Recent titles and links for other players, below the radio view.
import type { Live } from "../api/lives.ts";
import { copyField } from "../clipboard.ts";
import { el, refill } from "../dom.ts";
import { type Key, language, say, time } from "../i18n.ts";
import "../words/radio.ts";
import { cover } from "./cover.ts";
import { coverUrl, listenUrl, type Played, type Titles } from "./listen.ts";

export function showDetails(root: HTMLElement, live: Live | undefined, titles: Titles | undefined): void {
  root.hidden = !live || !titles;
  if (!live || !titles) return;
  // The sections are refilled separately, so that a new title does not take the focus from a link.
  if (!root.firstElementChild)
    root.append(el("section", { class: "radio-recent" }), el("section", { class: "radio-links" }));
  const [recent, links] = root.children;
  if (!(recent instanceof HTMLElement) || !links) return;
  recent.hidden = titles.recent.length === 0;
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

/** A station's page can be the site's front page, so it has to lead to the episodes. */
function pastShows({ channel, permanent }: Live): HTMLElement | undefined {
  if (!channel || !permanent) return undefined;
  const link = el("a", { class: "button", href: `/c/${encodeURIComponent(channel.name)}` });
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
    el(
      "p",
      { class: "radio-playlists" },
      playlist(".m3u", "radio.m3u"),
      playlist(".pls", "radio.pls"),
      pastShows(live),
    ),
  ];
}

function text(tag: "h2" | "p", key: Key): HTMLElement {
  const node = el(tag);
  say(node, key);
  return node;
}
