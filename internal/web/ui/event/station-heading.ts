// The top of a station's past shows: its picture, its name and the way back to it.
import { pathOf } from "../api/faces.ts";
import { getLive, isPoster } from "../api/lives.ts";
import { getOwner } from "../api/videos.ts";
import { el, find } from "../dom.ts";
import { say, t } from "../i18n.ts";
import { nameTab } from "../pages/common.ts";
import { art, siteLogo } from "../radio/art.ts";
import { text } from "../studio/text.ts";
import "../words/channel.ts";
import "../words/radio.ts";

const pictureWidth = 200;

/** The picture is the one that the station's player shows. */
export async function showStationHeading(stream: string, channel: string): Promise<void> {
  say(find("h1"), "radio.episodes");
  const [live, owner] = await Promise.all([getLive(stream), getOwner("c", channel)]);
  const src = isPoster(live.poster) ? live.poster : pathOf(owner.avatars, pictureWidth) || siteLogo();
  find("#artwork").replaceChildren(src ? el("img", { src, alt: "" }) : art(live.name));
  find("#above").replaceChildren(el("a", { href: `/w/${live.uuid}`, dir: "auto" }, live.name));
  find("#above").hidden = false;
  const podcast = `/feeds/podcast/videos.xml?videoChannelId=${owner.id}`;
  find("#page-actions").replaceChildren(text("a", "channel.podcast", { class: "button slim", href: podcast }));
  nameTab(`${t("radio.episodes")} · ${live.name}`);
}
