// What this is, whose it is, what its admins say about it, and where its source is.
import { ignoreFailure } from "../api/call.ts";
import { pathOf } from "../api/faces.ts";
import { getAbout, getNode } from "../api/lives.ts";
import { find } from "../dom.ts";
import { banner, face } from "../face.ts";
import { reportOutage } from "../failure-notice.ts";
import { say } from "../i18n.ts";
import { probeIfAsked } from "../network/probe.ts";
import { render } from "../text.ts";
import "../words/about.ts";
import { startPage } from "./common.ts";

startPage();
probeIfAsked().catch(ignoreFailure);
const [node, about] = await Promise.all([getNode().catch(reportOutage), getAbout().catch(reportOutage)]);
if (node) {
  say(find("#version"), "about.version", { version: node.version });
  find("#version").hidden = false;
  if (node.sharing) {
    say(find("#sharing"), `about.sharing.${node.sharing}`);
    find("#sharing").hidden = false;
  }
  if (node.source && /^https?:/.test(node.source)) {
    find<HTMLAnchorElement>("#source").href = node.source;
    find("#source-line").hidden = false;
    find("#source-none").hidden = true;
  }
}
if (about) {
  const { name, shortDescription, description, terms, avatars, banners } = about.instance;
  const fill = (part: string, texts: (string | null)[]) => {
    const text = texts.filter(Boolean).join("\n\n");
    find(`#${part}-text`).replaceChildren(...render(text));
    find(`#${part}`).hidden = text === "";
  };
  find("#instance-name").textContent = name;
  const [avatar, wide] = [pathOf(avatars), pathOf(banners, innerWidth)];
  if (avatar) find("#instance-face").replaceChildren(face({ name, avatar }));
  if (wide) find("#instance-banner").replaceChildren(banner(wide));
  fill("instance", [shortDescription, description]);
  if (avatar || wide) find("#instance").hidden = false;
  fill("terms", [terms]);
}
