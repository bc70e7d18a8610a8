// Search: what is looked for stands in the address, so that it can be passed on and going back works.
import { pathOf } from "../api/faces.ts";
import { searchChannels, searchPlaylists, searchVideos, type Wanted } from "../api/search.ts";
import { cardOf } from "../api/videos.ts";
import { cards } from "../card.ts";
import { el, find } from "../dom.ts";
import { face } from "../face.ts";
import { showFailure } from "../failure.ts";
import { count, hush, number, say } from "../i18n.ts";
import { pageOf, showPager } from "../pager.ts";
import { showSubscribe } from "../subscribe.ts";
import "../words/form.ts";
import "../words/search.ts";
import { startPage } from "./common.ts";

const size = 24;
const mostChannels = 8;
const maxPlaylists = 8;
const lengths: Record<string, Pick<Wanted, "durationMin" | "durationMax">> = {
  short: { durationMax: 600 },
  medium: { durationMin: 600, durationMax: 3600 },
  long: { durationMin: 3600 },
};

startPage();
const asked = new URLSearchParams(location.search);
const page = pageOf(location.search);
const text = (asked.get("search") ?? "").trim();
const showVideos = cards(find("#videos"));

/** Puts what was asked for into the form again. */
function fill(): void {
  const form = find<HTMLFormElement>("#search-form");
  for (const field of form.querySelectorAll<HTMLInputElement | HTMLSelectElement>("[name]")) {
    const value = asked.get(field.name);
    if (field instanceof HTMLInputElement && field.type === "checkbox") field.checked = value === field.value;
    else if (value !== null) field.value = value;
    if (field.name !== "search" && value) find<HTMLDetailsElement>("#filters").open = true;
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
      text && page === 1 ? searchChannels(text, { start: 0, count: mostChannels }) : none,
      text && page === 1 ? searchPlaylists(text, { start: 0, count: maxPlaylists }) : none,
    ]);
    if (videos.total === 0 && playlists.total > 0) count(found, "search.foundPlaylists", playlists.total);
    else if (videos.total > 0 || channels.total > 0) count(found, "search.found", videos.total);
    else say(found, "search.none");
    find("#playlists-found").hidden = playlists.data.length === 0;
    find("#playlists").replaceChildren(
      ...playlists.data.map((p) => {
        const href = `/w/p/${encodeURIComponent(p.uuid)}`;
        return el("li", {}, el("a", { class: "button slim", href }, `${p.displayName} (${number(p.videosLength)})`));
      }),
    );
    find("#channels-found").hidden = channels.data.length === 0;
    find("#channels").replaceChildren(
      ...channels.data.map((c) => {
        const host = c.isLocal === false && c.host ? `@${c.host}` : "";
        const away = c.ownerAccount === null; // nothing of it is here yet: its page is there, but one can follow it
        const href = away && c.url ? c.url : `/c/${encodeURIComponent(c.name + host)}`;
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
    const show = () => showVideos(videos.data.map(cardOf));
    show();
    document.addEventListener("shoal:language", show);
    showPager(find("#pager"), page, size, videos.total);
  } catch (e) {
    hush(found);
    showFailure(find("#failure"), e, () => void look());
  }
}

fill();
if (location.search) void look();
