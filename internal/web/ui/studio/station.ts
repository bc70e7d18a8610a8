// The panel that makes a stream a radio station, and names it.
import { call, path } from "../api/call.ts";
import type { Reply, SettingOf } from "../api/types.ts";
import { copyField } from "../clipboard.ts";
import { el, refill } from "../dom.ts";
import { say } from "../i18n.ts";
import { addressFor } from "../share.ts";
import "../words/station.ts";
import { type Context, type MakePanel, row, settingPanel, text } from "./panel.ts";

const checked = new WeakMap<Context, Promise<boolean>>();

/** Reports whether a stream is a station or could become one: it is permanent, and sends only audio. */
export function offersStation(context: Context): Promise<boolean> {
  const { uuid, studio } = context;
  const audioOnly = studio.live.audioCodec !== "" && studio.live.videoCodec === "";
  const result =
    checked.get(context) ??
    call<Reply<"getOnAir">>("GET", path`/api/v1/shoal/lives/${uuid}/on-air`).then(
      ({ station, next }) => station || next !== null || (studio.permanent && audioOnly),
    );
  checked.set(context, result);
  return result;
}

const make: MakePanel = async (context) => {
  if (!(await offersStation(context))) return undefined;
  const name = el("input", { name: "name", maxlength: "100", autocapitalize: "off", spellcheck: "false" });
  const codec = el(
    "select",
    { name: "codec" },
    text("option", "panel.station.mp3", { value: "mp3" }),
    text("option", "panel.station.aac", { value: "aac" }),
  );
  // Listeners may be unable to use this page's address, or to trust its certificate.
  const base = (await addressFor(context.uuid)) ?? location.href;
  const addresses = el("div", { class: "fields" });
  const panel = settingPanel<SettingOf<"getStationSetting">>(context, {
    name: "station",
    title: "panel.station.title",
    hint: "panel.station.hint",
    fields: [
      row("panel.station.name", name, "panel.station.name.hint"),
      addresses,
      row("panel.station.codec", codec, "panel.station.codec.hint"),
    ],
    fill: (value) => {
      name.value = value?.name ?? "";
      codec.value = value?.codec ?? "mp3";
      addresses.hidden = name.value === "";
      refill(addresses, name.value, () => [
        copyField("panel.station.url", new URL(`/listen/${name.value}`, base).href),
      ]);
    },
    read: () => ({ name: name.value, codec: codec.value }),
  });
  const upload = el("a", { class: "button", href: "/my/upload?station" });
  say(upload, "panel.station.upload");
  panel.element.querySelector(".feature-body")?.append(el("p", {}, upload));
  return panel;
};

export default make;
