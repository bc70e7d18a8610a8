// The page on which guests in the room hear its sound or a language, without video (/hall/UUID).
// With ?preview, the stream's managers also hear what is off the air.
// With ?interpreter, a full server does not refuse the listener, on whom a language depends.
import { failed, path } from "../api/call.ts";
import { randomName, reportView } from "../audience.ts";
import { el, find, refill } from "../dom.ts";
import { type Key, language, remember } from "../i18n.ts";
import { icon } from "../icons.ts";
import { type Channel, channelName, getChannels, nameLanguage, storageKey } from "../languages/channels.ts";
import { Receiver } from "../languages/receiver.ts";
import { Servers } from "../player/recovery/servers.ts";
import { Pass } from "../player/session/pass.ts";
import { KeepAlive } from "../pocket/keepalive.ts";
import { handleActions, showOnLockScreen } from "../pocket/lockscreen.ts";
import { setPressed } from "../pocket/toggle.ts";
import { text } from "../studio/text.ts";
import { nameTab, part, startPage } from "./common.ts";

const heartbeatInterval = 9000; // ms
/** A stream that was ended by accident usually continues within this time. Then the phone may sleep. In ms. */
const reopenWindow = 300_000;

startPage();
const ref = part(2);
const preview = new URLSearchParams(location.search).has("preview") || undefined;
const isExempt = new URLSearchParams(location.search).has("interpreter");
const { token } = new Pass(ref, new Servers(location.origin)); // from the watch page
const receiver = new Receiver({ load: () => getChannels(ref, token, preview), changed: draw, isExempt });
const list = find("#channels");
const keepAlive = new KeepAlive();
let availableAt = 0;

function statusKey(): Key | undefined {
  const { reception, channels, error } = receiver;
  if (reception === "playing" || reception === "paused") return `languages.status.${reception}`;
  if (failed(error, 401) || failed(error, 403)) return "languages.locked";
  if (error) return failed(error, 404) ? "languages.status.ended" : "languages.status.failing";
  if (channels && channels.state !== "live" && !channels.preview) return `languages.status.${channels.state}`;
  return reception === "off" ? undefined : `languages.status.${reception}`;
}

function channelButton(channel: Channel): HTMLElement {
  const title = channelName(channel);
  const attributes = { type: "button", class: "button", value: channel.code, lang: nameLanguage(channel) };
  const button = el("button", attributes, icon("audio"), title);
  button.addEventListener("click", () => {
    receiver.choose(channel.code);
    remember(storageKey, channel.code);
    showOnLockScreen(title, receiver.channels?.name ?? "");
  });
  return button;
}

function draw(): void {
  const { name = "", channels = [], breakMessage = "", preview = false } = receiver.channels ?? {};
  refill(find("#name"), name, () => {
    if (name) nameTab(name);
    return [new Text(name)];
  });
  refill(list, [language(), channels.map((c) => [c.code, c.name])], () => channels.map(channelButton));
  for (const button of list.querySelectorAll("button")) setPressed(button, button.value === receiver.code);
  const key = statusKey();
  refill(find("#status"), key ?? "", () => (key ? [text("span", key)] : []));
  const message = key === "languages.status.break" ? breakMessage : "";
  refill(find("#message"), message, () => [new Text(message)]);
  find("#preview").hidden = !preview || key === "languages.locked";
  find("#stop").hidden = receiver.code === "";
  if (key !== "languages.status.ended" && key !== "languages.locked") availableAt = performance.now();
  keepAlive.set(receiver.code !== "" && !receiver.paused && performance.now() - availableAt < reopenWindow);
}

handleActions({
  play: () => receiver.choose(receiver.code),
  pause: () => receiver.pause(),
  stop: () => receiver.choose(""),
});

find("#main").append(receiver.audio);
find<HTMLAnchorElement>("#watch").href = path`/w/${ref}`;
find("#stop").addEventListener("click", () => {
  list.querySelector<HTMLElement>(".strong")?.focus(); // this button is about to be hidden
  receiver.choose("");
});

// The server counts listeners itself, except on push connections.
const view = { sessionId: randomName(), currentTime: 0, transport: "websocket", counted: true } as const;
setInterval(() => {
  if (receiver.pushed && receiver.reception === "playing" && !preview)
    reportView(ref, { ...view, freezing: undefined }, token);
}, heartbeatInterval);
