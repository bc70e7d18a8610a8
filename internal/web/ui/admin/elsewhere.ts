// The ways to reach viewers through another service or server.

import { getNodes } from "../api/nodes.ts";
import { getDestinations } from "../api/publishing.ts";
import { find } from "../dom.ts";
import { showFilled } from "../form.ts";
import { number, t } from "../i18n.ts";
import { showStreamLinks } from "./stream-links.ts";
import { summarize } from "./summary.ts";

showStreamLinks("restream");
void showFilled(find("#publishing .form-actions"), async () => {
  const { length } = await getDestinations();
  summarize("#publishing", () => [length > 0 && t("summary.total", { n: number(length) })]);
});
void showFilled(find("#public-server .form-actions"), async () => {
  const { length } = (await getNodes()).nodes;
  summarize("#public-server", () => [length > 1 && t("summary.servers", { n: number(length) })]);
});
