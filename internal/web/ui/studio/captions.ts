// The panel for live captions: the captioner's links and the text-only page.

import type { SettingOf } from "../api/types.ts";
import { getLanguages } from "../api/uploads.ts";
import { languageName } from "../captions.ts";
import { copyField } from "../clipboard.ts";
import { el, refill } from "../dom.ts";
import { language } from "../i18n.ts";
import { namedLanguages } from "../languages/menu.ts";
import { addressFor } from "../share.ts";
import "../words/livecaptions.ts";
import { type MakePanel, row, text } from "./panel.ts";
import { secretField } from "./secret.ts";
import { settingPanel } from "./setting-panel.ts";

const make: MakePanel = async (context) => {
  const [codes, address] = await Promise.all([getLanguages(), addressFor(context.uuid)]);
  const { origin } = new URL(address ?? location.href);
  const options = namedLanguages(codes, language()).map(({ code, name }) => el("option", { value: code }, name));
  const choice = el("select", { name: "language", required: true }, ...options);
  const renew = el("input", { name: "renew", type: "checkbox" });
  const renewRow = row("panel.captions.renew", renew);
  const links = el("div", { class: "caption-links" });
  const fieldsOf = (key: string) => [
    secretField("panel.captions.typing", `${origin}/captioner#${key}`, key),
    text("a", "panel.captions.open", { href: `/captioner#${key}`, target: "_blank", id: "open-captioner" }),
    secretField("panel.captions.software", `${origin}/closedcaption?cid=${key}`, key),
    copyField("panel.captions.reading", `${origin}/captions/${context.uuid}`),
  ];
  return settingPanel<SettingOf<"getCaptionsSetting">>(context, {
    name: "captions",
    checks: "captioner saved_captions",
    title: "transcript.title",
    hint: "panel.captions.hint",
    on: "room.protocol.on",
    fields: [row("transcript.language", choice), links, renewRow],
    describe: (value) => value && languageName(value.language),
    fill: (value) => {
      const code = value?.language ?? language();
      choice.value = code;
      if (choice.value !== code) choice.append(el("option", { value: code, selected: true }, languageName(code)));
      renew.checked = false;
    },
    status: ({ value }) => {
      renewRow.hidden = !value;
      links.hidden = !value;
      refill(links, value?.key ?? "", () => (value ? fieldsOf(value.key) : []));
    },
    read: () => ({ language: choice.value, renew: renew.checked }),
  });
};

export default make;
