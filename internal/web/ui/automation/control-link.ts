// The studio's panel for the link with which buttons and scripts run the stream.
import type { SettingOf } from "../api/types.ts";
import { el, refill } from "../dom.ts";
import type { Key } from "../i18n.ts";
import { type LinkOrigin, linkOrigins } from "../network/links.ts";
import { type MakePanel, row, settingPanel, text } from "../studio/panel.ts";
import { secretField } from "../studio/secret.ts";
import "../words/automation.ts";
import "../words/talkedit.ts";

const actions: [Key, string][] = [
  ["event.goLive", "/go-live"],
  ["room.break", "/break"],
  ["room.resume", "/resume"],
  ["talkedit.next", "/next-talk"],
  ["live.end", "/end"],
];

function describeLink(key: string, origins: LinkOrigin[]): HTMLElement[] {
  const entries = actions.flatMap(([name, path]) => [text("dt", name), el("dd", {}, el("code", {}, path))]);
  return [
    ...origins.map(({ origin, place }) =>
      secretField(place ? `control.link.${place}` : "control.link", `${origin}/api/v1/shoal/control/${key}`, key),
    ),
    text("p", "control.actions"),
    el("dl", { class: "control-actions" }, ...entries),
    text("p", "control.companion", { class: "hint" }),
  ];
}

const make: MakePanel = (context) => {
  const renew = el("input", { name: "renew", type: "checkbox" });
  const renewRow = row("control.renew", renew);
  const link = el("div", { class: "form" });
  let origins: Promise<LinkOrigin[]> | undefined;
  const showLink = async (key: string) => {
    // Unlike the public URL, the studio's own address keeps working at a venue without the Internet.
    origins ??= linkOrigins(location.origin);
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
