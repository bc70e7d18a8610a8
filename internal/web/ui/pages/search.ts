// Search: what is looked for stands in the address, so that it can be passed on and going back works.
import { pathOf } from "../api/faces.ts";
import { searchChannels, searchPlaylists, searchVideos, type Results, type Wanted } from "../api/search.ts";
import { cardOf } from "../api/videos.ts";
import { cards } from "../card.ts";
import { el, find } from "../dom.ts";
import { face } from "../face.ts";
import { showFailure } from "../failure.ts";
import { count, hush, number, say } from "../i18n.ts";
import { pageOf, showPager } from "../pager.ts";
import { indexTarget, showSource, startTarget } from "../searchtarget.ts";
import { showSubscribe } from "../subscribe.ts";
import "../words/form.ts";
import "../words/search.ts";
import { startPage } from "./common.ts";

const size = 24;
const mostChannels = 8;
const maxPlaylists = 8;
/** Indexes stop counting at this number of results, or later. */
const indexLimit = 1000;
const lengths: Record<string, Pick<Wanted, "durationMin" | "durationMax">> = {
  short: { durationMax: 600 },
  medium: { durationMin: 600, durationMax: 3600 },
  long: { durationMin: 3600 },
};

startPage();
const asked = new URLSearchParams(location.search);
const page = pageOf(location.search);
const text = (asked.get("search") ?? "").trim();
const fediverse = asked.get("searchTarget") === indexTarget;
const scope = fediverse ? { searchTarget: indexTarget, ...(asked.get("host") ? { host: hostOf(asked.get("host") ?? "") } : {}) } : {};
const showVideos = cards(find("#videos"));

/** Accepts a pasted URL as well as a host. */
function hostOf(typed: string): string {
  return typed.trim().replace(/^https?:\/\/|\/.*$/gi, "");
}

/** Returns the link to a result of the search index, which is not stored on this instance. */
function originOf(results: Results<unknown>, item: { url?: string; isLocal?: boolean }): string | undefined {
  return results.searchTarget === indexTarget && !item.isLocal ? item.url : undefined;
}

/** Puts what was asked for into the form again. */
function fill(): void {
  const form = find<HTMLFormElement>("#search-form");
  for (const field of form.querySelectorAll<HTMLInputElement | HTMLSelectElement>("[name]")) {
    const value = asked.get(field.name);
    if (field instanceof HTMLInputElement && ["checkbox", "radio"].includes(field.type)) field.checked = (value ?? "") === field.value;
    else if (value !== null) field.value = value;
    if (!["search", "searchTarget"].includes(field.name) && value) find<HTMLDetailsElement>("#filters").open = true;
  }
  form.addEventListener("submit", (e) => {
    e.preventDefault();
    const chosen = new URLSearchParams();
    for (const [name, value] of new FormData(form)) if (typeof value === "string" && value.trim()) chosen.set(name, value.trim());
    location.assign(`/search?${chosen.toString()}`);
  });
  if (!location.search) find("#search").focus();
}

function wanted(): Wanted {
  const of = (name: string) => asked.get(name) ?? "";
  const days = Number(of("days"));
  return {
    start: (page - 1) * size,
    count: size,
    nsfw: of("nsfw") === "both" ? "both" : "false",
    ...(text ? { search: text } : {}),
    ...(of("isLive") ? { isLive: of("isLive") } : {}),
    ...(fediverse ? scope : { includeScheduledLive: true }),
    ...(of("languageOneOf") ? { languageOneOf: of("languageOneOf") } : {}),
    ...(of("tagsOneOf") ? { tagsOneOf: of("tagsOneOf") } : {}),
    ...(of("isLocal") ? { isLocal: of("isLocal") } : {}),
    ...(of("sort") ? { sort: of("sort") } : {}),
    ...(days > 0 && days < 10_000 ? { startDate: new Date(Date.now() - days * 86_400_000).toISOString() } : {}),
    ...lengths[of("length")],
  };
}

async function look(): Promise<void> {
  const found = find("#found");
  showFailure(find("#failure"), undefined);
  say(found, "search.looking");
  try {
    const none = { total: 0, data: [] };
    const [videos, channels, playlists] = await Promise.all([
      searchVideos(wanted()),
      text && page === 1 ? searchChannels(text, { ...scope, start: 0, count: mostChannels }) : none,
      text && page === 1 ? searchPlaylists(text, { ...scope, start: 0, count: maxPlaylists }) : none,
    ]);
    void showSource(videos.searchTarget);
    if (videos.searchTarget === indexTarget && videos.total >= indexLimit) say(found, "index.foundMany", { n: number(videos.total) });
    else if (videos.total === 0 && playlists.total > 0) count(found, "search.foundPlaylists", playlists.total);
    else if (videos.total > 0 || channels.total > 0) count(found, "search.found", videos.total);
    else say(found, "search.none");
    find("#playlists-found").hidden = playlists.data.length === 0;
    find("#playlists").replaceChildren(
      ...playlists.data.map((p) => {
        const href = originOf(playlists, p) ?? `/w/p/${encodeURIComponent(p.uuid)}`;
        return el("li", {}, el("a", { class: "button slim", href, rel: "noreferrer" }, `${p.displayName} (${number(p.videosLength)})`));
      }),
    );
    find("#channels-found").hidden = channels.data.length === 0;
    find("#channels").replaceChildren(
      ...channels.data.map((c) => {
        const host = c.isLocal === false && c.host ? `@${c.host}` : "";
        const away = !c.ownerAccount; // nothing of it is here yet: its page is there, but one can follow it
        const href = originOf(channels, c) ?? (away && c.url ? c.url : `/c/${encodeURIComponent(c.name + host)}`);
        const item = el("li", {}, el("a", { class: "button slim", href, rel: "noopener noreferrer" }, face({ ...c, avatar: pathOf(c.avatars) }), c.displayName + (host && ` · ${c.host}`)));
        if (away) {
          const place = el("span", {});
          showSubscribe(place, c.displayName, [c.name + host]);
          item.append(" ", place);
        }
        return item;
      }),
    );
    find("#videos-found").hidden = videos.total === 0;
    const shown = videos.data.map((v) => {
      const href = originOf(videos, v);
      return href ? { ...cardOf(v), href, poster: v.thumbnailPath ?? "" } : cardOf(v);
    });
    const show = () => showVideos(shown);
    show();
    document.addEventListener("shoal:language", show);
    showPager(find("#pager"), page, size, videos.total);
  } catch (e) {
    hush(found);
    showFailure(find("#failure"), e, () => void look());
  }
}

fill();
void startTarget(asked);
if (location.search) void look();
