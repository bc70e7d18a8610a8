// The music library. The URL's query holds the search, the playlist, the order and the page.
import { path } from "../api/call.ts";
import { getPlaylistsOf, type Playlist } from "../api/playlists.ts";
import { getTracks, type TrackQuery } from "../api/tracks.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { count, hush, number, plural, say, span, t } from "../i18n.ts";
import { TrackTable } from "../library/table.ts";
import { showUploadForm, startUploads } from "../library/upload.ts";
import { pageOf, showPager } from "../pager.ts";
import "../words/errors.ts";
import "../words/library.ts";
import { startMyPage } from "./common.ts";

const pageSize = 100;
const typingDelay = 300; // ms
const sortKeys = ["artist", "title", "album", "duration", "createdAt"] as const;

// The dialogs and the unfinished uploads load in the background, so that they do not delay the list.
const actions = import("../library/actions.ts");
const unfinished = import("../library/unfinished.ts").then((m) => new m.UnfinishedUploads(() => void load(true)));
const me = await startMyPage();
const params = new URLSearchParams(location.search);
const searchField = find<HTMLInputElement>("#library-search");
const playlistField = find<HTMLSelectElement>("#library-playlist");
const sortField = find<HTMLSelectElement>("#library-sort");
const uploadPlaylistField = find<HTMLInputElement>("#upload-playlist");
const headers = document.querySelectorAll<HTMLElement>("#tracks [data-sort]");
const table = new TrackTable({
  select: showSelection,
  edit: (track) => void after((a) => a.editTags([track.id], track)),
});
let playlists: Playlist[] = [];
let total = 0;
let latestRequest = 0;

const chosenPlaylist = () => playlists.find(({ uuid }) => uuid === params.get("playlist"));
const sortKey = () => sortKeys.find((key) => params.get("sort")?.endsWith(key)) ?? "artist";
const isDescending = () => params.get("sort")?.startsWith("-") ?? false;
const selection = () => [...table.selected];

function filter(): TrackQuery {
  const sort = isDescending() ? (`-${sortKey()}` as const) : sortKey();
  return { search: params.get("search") ?? "", playlist: playlistField.value, sort };
}

function navigate(name: "search" | "playlist" | "sort" | "page", value: string): Promise<void> {
  params.delete("page");
  if (value === "") params.delete(name);
  else params.set(name, value);
  history.replaceState(null, "", `${location.pathname}?${params}`.replace(/\?$/, ""));
  // An action must not reach tracks that the filter hides.
  if (name === "search" || name === "playlist") table.select([]);
  hush(find("#library-outcome"));
  return load();
}

async function loadPlaylists(): Promise<void> {
  const regular = 1; // not "Watch later"
  playlists = (await getPlaylistsOf(me.username)).filter(({ type }) => type.id === regular);
  playlists.sort((a, b) => a.displayName.localeCompare(b.displayName));
  playlistField.length = 2;
  playlistField.append(...playlists.map((p) => el("option", { value: p.uuid }, p.displayName)));
  playlistField.value = params.get("playlist") === "none" ? "none" : (chosenPlaylist()?.uuid ?? "");
  find("#upload-playlists").replaceChildren(...playlists.map((p) => el("option", { value: p.displayName })));
}

async function load(withPlaylists = false): Promise<void> {
  const request = ++latestRequest;
  try {
    if (withPlaylists) await loadPlaylists();
    const page = pageOf(location.search);
    const reply = await getTracks({ ...filter(), start: (page - 1) * pageSize, count: pageSize });
    if (request !== latestRequest) return;
    total = reply.total;
    const lastPage = Math.max(1, Math.ceil(total / pageSize));
    if (page > lastPage) return await navigate("page", String(lastPage));
    table.show(reply.data);
    const uploads = reply.unfinished ?? [];
    showSummary(reply.duration, uploads.length > 0);
    showPager(find("#pager"), page, pageSize, total);
    showFailure(find("#failure"), undefined);
    (await unfinished).show(uploads);
  } catch (error) {
    if (request === latestRequest) showFailure(find("#failure"), error, () => void load(true));
  }
}

function showSummary(duration: number, hasUploads: boolean): void {
  const isEmpty = total === 0 && !params.get("search") && !playlistField.value;
  find("#library").hidden = isEmpty;
  if (isEmpty && !hasUploads && find("#batch").hidden) showUploadForm(true);
  if (total === 0) say(find("#library-total"), "library.none");
  else say(find("#library-total"), plural("library.total", total), { n: number(total), time: span(duration) });
  const link = find<HTMLAnchorElement>("#open-playlist");
  link.hidden = !chosenPlaylist();
  link.href = path`/w/p/${playlistField.value}`;
  sortField.value = sortKey();
  for (const header of headers) {
    if (header.getAttribute("data-sort") !== sortKey()) header.removeAttribute("aria-sort");
    else header.setAttribute("aria-sort", isDescending() ? "descending" : "ascending");
  }
}

function showSelection(): void {
  const { size } = table.selected;
  find("#bulk").hidden = size === 0;
  find("#bulk-remove").hidden = !chosenPlaylist();
  find("#select-all").hidden = size >= total;
  count(find("#selected"), "library.selected", size);
  say(find("#select-all"), "library.select.all", { n: number(total) });
}

async function selectAll(): Promise<void> {
  const asked = filter();
  const { ids } = await getTracks({ ...asked, count: 0, allIds: true });
  if (JSON.stringify(asked) !== JSON.stringify(filter())) return;
  table.select(ids ?? []);
  find("#bulk-add").focus();
}

function clearSelection(): void {
  if (table.selected.size === 0) return;
  table.select([]);
  find("#library-total").focus({ preventScroll: true }); // the focused button has gone
}

/** Reloads after an action, which may have changed some tracks even if it was cancelled. */
async function after(action: (actions: typeof import("../library/actions.ts")) => Promise<boolean>): Promise<void> {
  hush(find("#library-outcome"));
  const done = await action(await actions);
  if (done) clearSelection();
  await load(true);
  if (done) say(find("#library-outcome"), "form.saved");
}

const onClick = (selector: string, handler: () => unknown) => find(selector).addEventListener("click", handler);
onClick("#select-all", () => selectAll().catch((error) => showFailure(find("#failure"), error)));
onClick("#select-none", clearSelection);
onClick("#bulk-add", () => after((a) => a.addToPlaylist(selection(), me.username)));
onClick("#bulk-remove", () => after((a) => a.removeFromPlaylist(selection(), playlistField.value)));
onClick("#bulk-delete", () => after((a) => a.deleteTracks(selection(), (id) => table.selected.delete(id))));
onClick("#bulk-edit", () => {
  const only = table.selected.size === 1 ? table.tracks.find(({ id }) => table.selected.has(id)) : undefined;
  return after((a) => a.editTags(selection(), only));
});
for (const header of headers) {
  const key = header.getAttribute("data-sort") ?? "";
  header.addEventListener("click", () => navigate("sort", key === sortKey() && !isDescending() ? `-${key}` : key));
}
// Turning a page keeps the selection and any upload.
find("#pager").addEventListener("click", async (event) => {
  if (!(event.target instanceof HTMLAnchorElement) || event.ctrlKey || event.metaKey) return;
  event.preventDefault();
  await navigate("page", String(pageOf(event.target.search)));
  find("#library-total").focus();
});

let typing: number | undefined;
searchField.value = params.get("search") ?? "";
searchField.addEventListener("input", () => {
  clearTimeout(typing);
  typing = window.setTimeout(() => navigate("search", searchField.value.trim()), typingDelay);
});
find("#library-filter").addEventListener("submit", (event) => event.preventDefault());
sortField.addEventListener("change", () => navigate("sort", sortField.value.replace("createdAt", "-createdAt")));
playlistField.addEventListener("change", () => {
  void navigate("playlist", playlistField.value);
  uploadPlaylistField.value = chosenPlaylist()?.displayName ?? uploadPlaylistField.value;
});
document.addEventListener("shoal:language", () => load());

// A search reads the whole library, so a large one is reloaded less often during an upload.
let reloadPending = false;
await startUploads(me, () => {
  const delay = 2 * total; // ms
  if (reloadPending) return;
  reloadPending = true;
  setTimeout(() => {
    reloadPending = false;
    void load(true);
  }, delay);
});
uploadPlaylistField.value = t("library.playlist.default");
await load(true);
uploadPlaylistField.value = chosenPlaylist()?.displayName ?? uploadPlaylistField.value;
if (params.has("upload")) showUploadForm(true);
