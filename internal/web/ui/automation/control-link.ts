// The studio's panel for the link with which buttons and scripts run the stream.
import { ignoreFailure } from "../api/call.ts";
import { getNode } from "../api/lives.ts";
import type { SettingOf } from "../api/types.ts";
import { el, refill } from "../dom.ts";
import type { Key } from "../i18n.ts";
import { type LinkOrigin, linkOrigins } from "../network/links.ts";
import { more } from "../parts/panel.ts";
import { type MakePanel, row, text } from "../studio/panel.ts";
import { secretField } from "../studio/secret.ts";
import { settingPanel } from "../studio/setting-panel.ts";
import "../words/automation.ts";
import "../words/talkedit.ts";

const actions: [Key, string][] = [
  ["event.goLive", "/go-live"],
  ["room.break", "/break"],
  ["room.resume", "/resume"],
  ["talkedit.next", "/next-talk"],
  ["live.end", "/end"],
];

/** Scripts reject the server's own certificate, so they get plain HTTP wherever guests do. */
async function scriptOrigin(): Promise<string> {
  if (location.protocol !== "https:") return location.origin;
  const node = await getNode().catch(ignoreFailure);
  return node?.shareOrigin?.startsWith("http:") ? node.shareOrigin : location.origin;
}

function describeLink(key: string, origins: LinkOrigin[]): HTMLElement[] {
  const entries = actions.flatMap(([name, path]) => [text("dt", name), el("dd", {}, el("code", {}, path))]);
  const leavesHttps = location.protocol === "https:" && origins.some(({ origin }) => origin.startsWith("http:"));
  return [
    ...origins.map(({ origin, place }) =>
      secretField(place ? `control.link.${place}` : "control.link", `${origin}/api/v1/shoal/control/${key}`, key),
    ),
    ...(leavesHttps ? [text("p", "control.plain", { class: "hint" })] : []),
    text("p", "control.actions"),
    el("dl", { class: "control-actions" }, ...entries),
  ];
}

const make: MakePanel = (context) => {
  const renew = el("input", { name: "renew", type: "checkbox" });
  const renewRow = more(text("p", "control.companion", { class: "hint" }), row("control.renew", renew));
  const link = el("div", { class: "form" });
  let origins: Promise<LinkOrigin[]> | undefined;
  const showLink = async (key: string) => {
    // Unlike the public URL, the studio's own address keeps working at a venue without the Internet.
    origins ??= scriptOrigin().then(linkOrigins);
    const known = await origins;
    refill(link, key, () => describeLink(key, known));
  };
  return settingPanel<SettingOf<"getControlSetting">>(context, {
    name: "control",
    title: "control.title",
    hint: "control.hint",
    on: "control.create",
    fields: [link, renewRow],
    fill: () => {
      renew.checked = false;
    },
    status: ({ value }) => {
      renewRow.hidden = !value;
      link.hidden = !value;
      if (value) void showLink(value.key);
    },
    read: () => ({ renew: renew.checked }),
  });
};

export default make;
