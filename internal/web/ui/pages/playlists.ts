// One's playlists, and a new one.
import { addPlaylist, getPlaylistsOf, type Playlist } from "../api/playlists.ts";
import { PlaylistForm } from "../playlistform.ts";
import { picture } from "../card-picture.ts";
import { el, find } from "../dom.ts";
import { showFailure } from "../failure.ts";
import { onSubmit } from "../form.ts";
import { count, say } from "../i18n.ts";
import { nameOf } from "../save.ts";
import { privacyWords } from "../choices.ts";
import "../words/playlists.ts";
import { startMyPage } from "./common.ts";

const me = await startMyPage();

function row(p: Playlist): HTMLElement {
  const videos = el("span");
  count(videos, "playlists.videos", p.videosLength);
  const who = el("span");
  say(who, privacyWords[p.privacy.id]);
  return el(
    "li",
    { class: "row", "data-uuid": p.uuid },
    el("span", { class: "row-picture", "aria-hidden": "true" }, picture({ uuid: p.uuid, poster: p.thumbnailPath ?? "" })),
    el("div", { class: "row-text" }, el("a", { class: "row-name", href: `/w/p/${encodeURIComponent(p.uuid)}` }, nameOf(p)), el("p", { class: "facts" }, videos, who)),
  );
}

async function look(): Promise<void> {
  try {
    find("#playlists").replaceChildren(...(await getPlaylistsOf(me.account.name)).map(row));
    showFailure(find("#failure"), undefined);
  } catch (e) {
    showFailure(find("#failure"), e, () => void look());
  }
}

const form = find<HTMLFormElement>("#playlist-form");
const asked = new PlaylistForm(form, me.channels);
onSubmit(form, {
  send: async () => {
    const { uuid } = await addPlaylist(asked.value);
    location.assign(`/w/p/${encodeURIComponent(uuid)}`);
  },
});
void look();
