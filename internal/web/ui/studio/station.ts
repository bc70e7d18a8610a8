// The panel that makes a stream a radio station, and names it.
import { call, path } from "../api/call.ts";
import type { Reply, SettingOf } from "../api/types.ts";
import { copyField } from "../clipboard.ts";
import { el, find, refill } from "../dom.ts";
import { addressFor } from "../share.ts";
import { musicWarning } from "../station/music-warning.ts";
import "../words/station.ts";
import { type Context, type MakePanel, type Panel, row, text } from "./panel.ts";
import { settingPanel } from "./setting-panel.ts";

/** Reports whether a stream is a station or could become one: it is permanent, and sends only audio. */
async function offersStation({ uuid, studio }: Context): Promise<boolean> {
  const audioOnly = studio.live.audioCodec !== "" && studio.live.videoCodec === "";
  const { station, next } = await call<Reply<"getOnAir">>("GET", path`/api/v1/shoal/lives/${uuid}/on-air`);
  return station || next !== null || (studio.permanent && audioOnly);
}

/** The page must already show the music warning, whose button changes this setting too. */
export async function stationPanel(context: Context): Promise<Panel> {
  const name = el("input", { name: "name", maxlength: "100", autocapitalize: "off", spellcheck: "false" });
  const codec = el(
    "select",
    { name: "codec" },
    text("option", "panel.station.mp3", { value: "mp3" }),
    text("option", "panel.station.aac", { value: "aac" }),
  );
  const publish = el(
    "select",
    { name: "publish" },
    text("option", "panel.station.publish.shows", { value: "shows" }),
    text("option", "panel.station.publish.all", { value: "all" }),
  );
  let publishChanged = false;
  publish.addEventListener("change", () => {
    publishChanged = true;
  });
  find(".music-warning").addEventListener("withdrawn", () => {
    publish.value = "shows";
  });
  // Listeners may be unable to use this page's address, or to trust its certificate.
  const base = (await addressFor(context.uuid)) ?? location.href;
  const addresses = el("div", { class: "fields" });
  return settingPanel<SettingOf<"getStationSetting">>(context, {
    name: "station",
    checks: "presenter playout",
    title: "panel.station.title",
    hint: "panel.station.hint",
    fields: [
      row("panel.station.name", name, "panel.station.name.hint"),
      addresses,
      row("panel.station.codec", codec, "panel.station.codec.hint"),
      row("panel.station.publish", publish, "panel.station.publish.hint"),
    ],
    describe: (value) => value?.name,
    fill: (value) => {
      name.value = value?.name ?? "";
      codec.value = value?.codec ?? "mp3";
      publish.value = value ? (value.publish ?? "all") : "shows";
      addresses.hidden = name.value === "";
      refill(addresses, name.value, () => [
        copyField("panel.station.url", new URL(`/listen/${name.value}`, base).href),
      ]);
    },
    // Saving the name must not dismiss the warning of a station from an earlier release.
    read: () => ({ name: name.value, codec: codec.value, ...(publishChanged && { publish: publish.value }) }),
  });
}

const make: MakePanel = async (context) => {
  if (!(await offersStation(context))) return undefined;
  find("#alerts").before(musicWarning(context.uuid, context.studio.live.name));
  const panel = await stationPanel(context);
  const link = text("a", "station.settings", {
    class: "button",
    href: path`/station/settings?station=${context.uuid}`,
  });
  find(".setting-body", panel.element).append(el("p", { class: "form-actions" }, link));
  panel.element.setAttribute("open", "");
  return panel;
};

export default make;
